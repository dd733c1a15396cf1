package containerfault

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestEveryStateIsCutOrNamed resolves "db" in a project whose service "x" is in each state in turn.
func TestEveryStateIsCutOrNamed(t *testing.T) {
	const (
		running    = `{"Running":true}`
		restarting = `{"Running":true,"Restarting":true}`
		bridged    = `{"n":{"IPAddress":"192.0.2.9"}}`
	)
	for _, c := range []struct {
		status, state, mode, networks string
		groups                        string
		survive                       bool
		want                          string
	}{
		{"paused", running, "n", bridged, "db", false, "[[db] [app x]] [] []"},
		{"paused", running, "host", `{"host":{}}`, "db", false, "[[db] [app]] [x] []"},
		{"running", running, "none", `{"none":{}}`, "db", false, "[[db] [app]] [] []"},
		{"exited", `{}`, "n", `{"n":{}}`, "db", false, "[[db] [app]] [] []"},
		{"created", `{}`, "n", `{"n":{}}`, "db", false, "[[db] [app]] [] [x is not cut off if it starts"},
		{"restarting", restarting, "n", `{"n":{}}`, "db", false, "[[db] [app]] [] [x is not cut off, because it is restarting"},
		{"restarting", restarting, "n", `{"n":{}}`, "db", true, "[[db] [app x]] [] []"},
		{"restarting", restarting, "n", `{"n":{}}`, "db x", false, "x is restarting: wait until it runs, or pass --survive-restarts"},
		{"running", running, "container:app", `{}`, "db", false, "[[db] [app x]] [] []"},
		{"running", running, "container:db", `{}`, "db", false, "[[db] [app]] [] [x is on the side of db"},
		{"running", running, "container:db", `{}`, "x app", false, "[[x] [app]] [] [db is on the side of x"},
		{"running", running, "container:stranger", `{}`, "db", false, "[[db] [app]] [] [x is not cut off, because it uses the network of stranger"},
	} {
		var list []string
		routes := http.NewServeMux()
		add := func(name, project, status, state, mode, networks string) {
			labels := fmt.Sprintf(`"Labels":{"com.docker.compose.oneoff":"False","com.docker.compose.service":%q,`+
				`"com.docker.compose.project":%q}`, name, project)
			both := fmt.Sprintf(`"Id":%q,"HostConfig":{"NetworkMode":%q},"NetworkSettings":{"Networks":%s}`, name, mode, networks)
			list = append(list, fmt.Sprintf(`{%s,%s,"Names":["/%s"],"State":%q}`, both, labels, name, status))
			routes.HandleFunc("/v1.41/containers/"+name+"/json", func(w http.ResponseWriter, _ *http.Request) {
				fmt.Fprintf(w, `{%s,"Config":{%s},"Name":"/%s","State":%s}`, both, labels, name, state)
			})
		}
		add("db", "shop", "running", running, "n", bridged)
		add("app", "shop", "running", running, "n", bridged)
		add("stranger", "blog", "running", running, "n", bridged)
		add("x", "shop", c.status, c.state, c.mode, c.networks)
		routes.HandleFunc("/version", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"ApiVersion":"1.41"}`) })
		routes.HandleFunc("/v1.41/containers/json", func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, "["+strings.Join(list, ",")+"]")
		})
		engine := httptest.NewServer(routes)
		defer engine.Close()
		t.Setenv("DOCKER_HOST", "tcp://"+engine.Listener.Addr().String())
		t.Setenv("DOCKER_TLS", "")
		t.Setenv("DOCKER_TLS_VERIFY", "")
		host, err := Connect(t.Context(), "shop")
		if err != nil {
			t.Fatal(err)
		}
		p := &Partition{SurviveRestarts: c.survive}
		for name := range strings.FieldsSeq(c.groups) {
			p.Groups = append(p.Groups, []string{name})
		}
		err = host.resolve(t.Context(), p)
		if got := fmt.Sprintln(p.Groups, p.OnHost, p.Notes, err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
