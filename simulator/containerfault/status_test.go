package containerfault

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestRenamedContainerKeepsItsPartition(t *testing.T) {
	const network = `"NetworkSettings":{"Networks":{"n":{"IPAddress":"192.0.2.9"}}}`
	p := &Partition{ID: "p", Targets: []Target{{Name: "before", ID: "id", Addresses: []string{"192.0.2.9"}}}}
	routes := http.NewServeMux()
	for path, body := range map[string]string{
		"/version":                  `{"ApiVersion":"1.41"}`,
		"/v1.41/containers/json":    `[{"Id":"id","Names":["/after"],"State":"running",` + network + `}]`,
		"/v1.41/containers/id/json": `{"Id":"id","Name":"/after","State":{"Running":true},` + network + `}`,

		"/v1.41/containers/" + p.helperName(0) + "/json": `{"State":{"Running":true}}`,
	} {
		routes.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
	}
	engine := httptest.NewServer(routes)
	defer engine.Close()
	t.Setenv("DOCKER_HOST", "tcp://"+engine.Listener.Addr().String())
	t.Setenv("DOCKER_TLS", "")
	t.Setenv("DOCKER_TLS_VERIFY", "")
	host, err := Connect(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	if status, err := host.Check(t.Context(), p); err != nil || len(status.Problems) > 0 {
		t.Errorf("problems %q, error %v", status.Problems, err)
	}
}
