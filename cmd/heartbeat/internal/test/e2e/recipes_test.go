//go:build unix

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v4"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

// pageFile writes a file of a page of the manual, with other words in place of some, and returns its path.
func pageFile(t *testing.T, page, name string, changes ...string) string {
	t.Helper()
	manual, err := os.ReadFile("../../../../../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile("(?s)<!-- " + regexp.QuoteMeta(name) + " -->\n```[a-z]*\n(.*?)```").FindSubmatch(manual)
	if found == nil {
		t.Fatalf("docs/%s has no %s", page, name)
	}
	for i := 0; i < len(changes); i += 2 {
		if !strings.Contains(string(found[1]), changes[i]) {
			t.Fatalf("%s has no %q", name, changes[i])
		}
	}
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(strings.NewReplacer(changes...).Replace(string(found[1]))), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestFileForTraefik fills in the template for Traefik and reads the file as that does, which is not here.
func TestFileForTraefik(t *testing.T) {
	a := serve(t, "n1")
	a.start()
	template, file := pageFile(t, "features/traffic.md", "traefik.tmpl"), filepath.Join(t.TempDir(), "web.yml")
	eventually(t, func() error {
		if _, problem, status := heartbeat(t, []string{"HEARTBEAT_ADDRESS=" + a.api}, "render", template, file, "--once"); status != 0 {
			return fmt.Errorf("heartbeat render ends with %d: %s", status, problem)
		}
		return nil
	})
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var config struct {
		HTTP struct {
			Routers  map[string]struct{ Rule, Service string }
			Services map[string]struct {
				LoadBalancer struct{ Servers []struct{ URL string } } `yaml:"loadBalancer"`
			}
		}
	}
	if err := yaml.Load(text, &config, yaml.WithKnownFields()); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	want := fmt.Sprintf("{Routers:map[web:{Rule:PathPrefix(`/`) Service:web}] Services:map[web:{LoadBalancer:{Servers:[{URL:http://127.0.0.1:%d}]}}]}", a.port)
	if got := fmt.Sprintf("%+v", config.HTTP); got != want {
		t.Errorf("Traefik reads\n%s, want\n%s", got, want)
	}
}

// TestPrometheus has the real one find the members by the configuration in the manual, and keep one that has failed.
func TestPrometheus(t *testing.T) {
	testtier.System(t)
	t.Parallel() // it mostly waits
	program, err := exec.LookPath("prometheus")
	need(t, err == nil, "prometheus")
	api := testport.Address(t)
	first := newAgent(t, "n1", "API_ADDRESS="+api)
	client, err := httpapi.NewClient(httpapi.ClientConfig{Address: api})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	first.client = client
	second := newAgent(t, "n2", "CLUSTER_SEEDS="+first.start().Advertise)
	second.start()
	eventually(t, first.sees(2, 0, 0))

	listen := testport.Address(t)
	config := pageFile(t, "features/traffic.md", "prometheus.yml", "127.0.0.1:7980", api, "refresh_interval: 15s", "refresh_interval: 1s")
	p := &server{t: t, args: []string{program, "--config.file=" + config, "--storage.tsdb.path=" + t.TempDir(), "--web.listen-address=" + listen}}
	p.start()
	t.Cleanup(p.kill)
	finds := func(want string) func() error {
		return func() error {
			resp, err := http.Get("http://" + listen + "/api/v1/targets")
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			var answer struct {
				Data struct {
					ActiveTargets []struct{ Labels, DiscoveredLabels map[string]string }
				}
			}
			if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
				return err
			}
			var found []string
			for _, target := range answer.Data.ActiveTargets {
				found = append(found, fmt.Sprint(target.Labels["node"], " at ", target.Labels["instance"], " ", target.DiscoveredLabels["__meta_heartbeat_state"]))
			}
			slices.Sort(found)
			if got := strings.Join(found, ", "); got != want {
				return fmt.Errorf("the targets of Prometheus are %q, want %q", got, want)
			}
			return nil
		}
	}
	eventually(t, finds("n1 at 127.0.0.1:9100 alive, n2 at 127.0.0.1:9100 alive"))
	second.signal(syscall.SIGKILL)
	eventually(t, finds("n1 at 127.0.0.1:9100 alive, n2 at 127.0.0.1:9100 failed"))
}
