package e2e

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
)

func TestAgentExportsTheDocumentedMetrics(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../../../../docs/reference/api.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "\n## Health and metrics\n")
	section, _, _ = strings.Cut(section, "\n## ")
	// A metric with labels has no sample before its first value. Package promises pins those.
	section = regexp.MustCompile("(?m)^\\|[^|]*\\| `.*$").ReplaceAllString(section, "")
	documented := regexp.MustCompile("`((?:memberlist|heartbeat)_\\w+)`").FindAllStringSubmatch(section, -1)
	if len(documented) < 20 {
		t.Fatalf("found only %v in the manual", documented)
	}
	a := startCluster(t, 2)[0]
	a.succeed("lead", "voters", "--new", a.name)
	eventually(t, func() error {
		if all := a.metrics(); all["memberlist_udp_sent_total"] == 0 || all["memberlist_probe_node_seconds_count"] == 0 {
			return fmt.Errorf("memberlist's packets and probes are not counted in %v", all)
		}
		return nil
	})
	// A probe's wait for its next turn is no part of it. With that wait, the probes add up to the time that has passed.
	const count, sum = "memberlist_probe_node_seconds_count", "memberlist_probe_node_seconds_sum"
	before, began := a.metrics(), time.Now()
	eventually(t, func() error {
		now := a.metrics()
		probes, took, passed := now[count]-before[count], now[sum]-before[sum], time.Since(began).Seconds()
		if probes < 3 || took <= 0 || took > passed/4 {
			return fmt.Errorf("%v probes took %.3f of %.3f s", probes, took, passed)
		}
		return nil
	})
	if got := a.metrics()["memberlist_msg_alive_total"]; got < 2 {
		t.Errorf("%v alive messages are counted for two members", got)
	}
	exported := strings.Join(slices.Collect(maps.Keys(a.metrics())), "\n")
	for _, name := range documented {
		if !regexp.MustCompile(`(?m)^` + name[1] + `($|\{|_count$)`).MatchString(exported) {
			t.Errorf("%s is documented, but not exported", name[1])
		}
	}
}

func TestReloadRemovesAnInlineServiceWithoutAServicesDir(t *testing.T) {
	t.Parallel()
	const both = "services: {instances: [{name: web, port: 80}, {name: db, port: 5432}]}"
	file := directory(t, map[string]string{"agent.yaml": both}) + "/agent.yaml"
	a := newAgent(t, "n1")
	a.run("--config", file)
	eventually(t, a.shows("db", "services"))
	for _, step := range []struct{ config, gone string }{{"services: {instances: [{name: web, port: 80}]}", "db"}, {"{}", "web"}} {
		if err := os.WriteFile(file, []byte(step.config), 0o600); err != nil {
			t.Fatal(err)
		}
		a.succeed("reload")
		eventually(t, func() error {
			if out := a.succeed("services", "--format", "json"); strings.Contains(out, `"`+step.gone+`"`) {
				return fmt.Errorf("%s is still listed:\n%s", step.gone, out)
			}
			return nil
		})
	}
}

func TestSessionPagesFollowOpensAndCloses(t *testing.T) {
	t.Parallel()
	a := newAgent(t, "n1")
	a.start()
	var opened []httpapi.SessionRequest
	var ids []string
	for i := range 500 {
		ids = append(ids, fmt.Sprint("s", i))
		opened = append(opened, httpapi.SessionRequest{ID: ids[i], TTLMS: 3_600_000})
	}
	if _, err := a.client.OpenSessions(t.Context(), opened); err != nil {
		t.Fatal(err)
	}
	if _, err := a.client.CloseSessions(t.Context(), ids[100:]); err != nil {
		t.Fatal(err)
	}
	after := ""
	for want := range slices.Chunk(slices.Sorted(slices.Values(ids[:100])), 7) {
		page, err := a.client.SessionPage(t.Context(), after, 7)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.EqualFunc(page.Sessions, want, func(s httpapi.Session, id string) bool { return s.ID == id }) {
			t.Fatalf("after %q: got %+v, want %v", after, page.Sessions, want)
		}
		after = page.Next
	}
	if after != "" {
		t.Errorf("the last page names a next one: %q", after)
	}
}
