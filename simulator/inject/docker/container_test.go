package docker

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestStopReturnsIfTheWaitIsNeverAnswered(t *testing.T) {
	routes := http.NewServeMux() // it knows no container
	routes.HandleFunc("/version", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"ApiVersion":"1.41"}`) })
	routes.HandleFunc("/v1.41/containers/gone/wait", func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	engine := httptest.NewServer(routes)
	defer engine.Close()
	t.Setenv("DOCKER_HOST", "tcp://"+engine.Listener.Addr().String())
	t.Setenv("DOCKER_TLS", "")
	t.Setenv("DOCKER_TLS_VERIFY", "")
	client, err := New(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), Timeout/2)
	defer cancel()
	if err := client.Stop(ctx, "gone"); err == nil || ctx.Err() != nil {
		t.Errorf("want an error at once, because the exit code is unknown: %v, %v", err, ctx.Err())
	}
}
