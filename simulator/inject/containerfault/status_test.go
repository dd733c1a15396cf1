package containerfault

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/inject/docker"
)

func TestRenamedContainerKeepsItsPartition(t *testing.T) {
	const network = `"NetworkSettings":{"Networks":{"n":{"IPAddress":"192.0.2.9"}}}`
	p := &Partition{ID: "p", Targets: []Target{{Name: "before", ID: "id", Addresses: []string{"192.0.2.9"}}}}
	host := cannedEngine(t, map[string]string{
		"json":    `[{"Id":"id","Names":["/after"],"State":"running",` + network + `}]`,
		"id/json": `{"Id":"id","Name":"/after","State":{"Running":true},` + network + `}`,

		p.helperName(0) + "/json": `{"State":{"Running":true}}`,
	})
	if status, err := host.Check(t.Context(), p); err != nil || len(status.Problems) > 0 {
		t.Errorf("problems %q, error %v", status.Problems, err)
	}
}

func TestCountAfterARestartIsALowerBound(t *testing.T) {
	const line = `{"packets":7}` + "\n"
	p := &Partition{ID: "p", Groups: [][]string{{"db"}}, Targets: []Target{{Name: "db", Late: time.Second}}}
	host := cannedEngine(t, map[string]string{
		"db/json":                 `{"State":{"Running":true}}`,
		p.helperName(0) + "/json": `{"Id":"helper","State":{"Running":true}}`,
		"helper/logs":             string(binary.BigEndian.AppendUint64(nil, uint64(len(line)))) + line,
	})
	status, err := host.Check(t.Context(), p)
	if got, _ := json.Marshal(status.Counts); err != nil || string(got) != `[{"group":["db"],"packets":7,"at_least":true}]` {
		t.Errorf("counts %s, error %v", got, err)
	}
}

// Otherwise `docker compose run --rm fault clear` would heal the partitions of every project.
func TestListInAContainerHasItsProjectAndItsOwnCuts(t *testing.T) {
	t.Chdir(t.TempDir())
	const helper = `{"Labels":{"` + partitionLabel + `":"{\"id\":\"%s\",\"project\":\"%[1]s\",\"origin\":\"%[2]s\"}"}}`
	helpers := []string{fmt.Sprintf(helper, "blog", ""), fmt.Sprintf(helper, "shop", ""), fmt.Sprintf(helper, "wiki", "shop")}
	host := cannedEngine(t, map[string]string{"json": "[" + strings.Join(helpers, ",") + "]"})
	host.self.Config.Labels = map[string]string{
		docker.ProjectLabel: "shop", docker.ServiceLabel: "fault", "com.docker.compose.oneoff": "True",
	}
	ids := func(partitions []*Partition) (list []string) {
		for _, p := range partitions {
			list = append(list, p.ID)
		}
		return list
	}
	for named, want := range map[string]string{"": "[shop wiki] [blog]", "blog": "[blog] []"} {
		host.project = named
		list, err := host.List(t.Context())
		if got := fmt.Sprint(ids(list.Partitions), ids(list.Others)); err != nil || got != want {
			t.Errorf("--project %q: %s, want %s; error %v", named, got, want, err)
		}
	}
}

// cannedEngine connects to an engine that has a fixed response for each path below /containers.
func cannedEngine(t *testing.T, bodies map[string]string) *Host {
	routes := http.NewServeMux()
	routes.HandleFunc("/version", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"ApiVersion":"1.41"}`) })
	for path, body := range bodies {
		routes.HandleFunc("/v1.41/containers/"+path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
	}
	engine := httptest.NewServer(routes)
	t.Cleanup(engine.Close)
	t.Setenv("DOCKER_HOST", "tcp://"+engine.Listener.Addr().String())
	t.Setenv("DOCKER_TLS", "")
	t.Setenv("DOCKER_TLS_VERIFY", "")
	host, err := Connect(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	return host
}
