package httpapi

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"heartbeat/gossip"
)

func TestDiscovery(t *testing.T) {
	h, node := serve127(t, gossip.Service{Name: "web", Port: 8080, State: gossip.ServiceFailing, Tags: map[string]string{"app.version": "2.4"}})
	if _, err := node.UpdateTags(t.Context(), map[string]string{"role": "db"}, nil); err != nil {
		t.Fatal(err)
	}
	if err := node.PostService(gossip.Service{Name: "db", Host: "db.example", Port: 5432, State: gossip.ServicePassing}); err != nil {
		t.Fatal(err)
	}
	for query, want := range map[string]string{
		"port=9100":                   `200 [{"targets":["127.0.0.1:9100"],"labels":{"__meta_heartbeat_node":"n1","__meta_heartbeat_state":"alive","__meta_heartbeat_tag_role":"db"}}]`,
		"port=9100&tag=role=web":      `200 []`,
		"port=9100&state=failed":      `200 []`,
		"service=web":                 `200 [{"targets":["127.0.0.1:8080"],"labels":{"__meta_heartbeat_node":"n1","__meta_heartbeat_service":"web","__meta_heartbeat_service_id":"web","__meta_heartbeat_service_protocol":"tcp","__meta_heartbeat_state":"failing","__meta_heartbeat_tag_app_version":"2.4"}}]`,
		"service=web&port=9100":       `200 [{"targets":["127.0.0.1:9100"]`,
		"service=web&state=failing":   `200 [{`,
		"service=web&state=alive":     `200 [{`,
		"service=web&name=n?":         `200 [{`,
		"service=web&state=passing":   `200 []`,
		"service=web&state=failed":    `200 []`,
		"service=web&name=n2":         `200 []`,
		"service=web&state=x":         "400 use starting",
		"service=web&port=x":          "400 give the port",
		"service=web&service=db":      "400 use one entry",
		"port=1&port=2":               "400 use one entry",
		"service=db":                  `200 [{"targets":["db.example:5432"]`,
		"service=nosuch":              "404 list the services",
		"":                            "400 give the port",
		"port=0":                      "400 give the port",
		"port=9100&service=web&x=web": "400 use one of",
	} {
		if got := discover(t, h, query); !strings.HasPrefix(got, want) {
			t.Errorf("?%s: %s\nwant %s", query, got, want)
		}
	}
	h.server.cfg.Ready = func() (bool, string) { return false, "joining" }
	if got := discover(t, h, "port=9100"); !strings.HasPrefix(got, "503") {
		t.Errorf("a node that has not joined yet answers %s: Prometheus would forget its targets", got)
	}
}

// discover returns the status with the answer, or with the hint of a problem.
func discover(t *testing.T, h *harness, query string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+h.addr+"/v1/discovery/prometheus?"+query, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer 0123456789abcdef")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	status, _, _ := strings.Cut(resp.Status, " ")
	var p Problem
	if resp.StatusCode != http.StatusOK && json.Unmarshal(body, &p) == nil {
		return status + " " + p.Hint
	}
	return status + " " + string(body)
}

func TestCollidingLabels(t *testing.T) {
	tags := map[string]string{"a-b": "1", "a_b": "2", "a~b": "3", "c-d": "4", "c.d": "5", "blue": ""}
	for range 50 {
		labels := target("10.0.0.1", 80, "n1", "alive", tags).Labels
		for name, want := range map[string]string{"tag_a_b": "2", "tag_c_d": "4", "tagpresent_blue": "true"} {
			if got := labels["__meta_heartbeat_"+name]; got != want {
				t.Fatalf("%s is %q, want %q", name, got, want)
			}
		}
	}
}
