package httpapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/tasks"
)

// contract is what a component must show on a real node. Metrics are lines of /metrics.
type contract struct {
	use           func(*testing.T, *gossip.Node) error
	stream, event string // empty for gossiped state, which is reported by the components that use it
	metric        string
	problem       string
	restored      string // a metric after Restore of the sample that a release saved
}

var contracts = map[string]contract{
	FeatureBoards: {
		use:    func(_ *testing.T, n *gossip.Node) error { return n.Post("k", gossip.SlotCustom, []byte("v")) },
		metric: `heartbeat_board_slots{kind="other"} 1`,
	},
	FeatureServices: {
		use: func(_ *testing.T, n *gossip.Node) error {
			return n.PostService(gossip.Service{Name: "web", State: gossip.ServiceFailing})
		},
		stream: "/v1/events", event: EventService, problem: "service_down",
		metric:   `heartbeat_service_instances{service="web",state="failing"} 1`,
		restored: `heartbeat_service_instances{service="queue",state="draining"} 1`,
	},
	FeatureStatus: {
		use: func(_ *testing.T, n *gossip.Node) error {
			n.ReportProblems(func() []gossip.Problem { return []gossip.Problem{{Code: "custom"}, {Code: "custom"}} })
			return nil
		},
		metric: `heartbeat_problem{code="custom",severity="warning",subject=""} 1`,
	},
	FeatureTasks: {
		use: func(_ *testing.T, n *gossip.Node) error {
			failing := tasks.Local{Name: "page", Kind: "hook", Failure: "it fails"}
			return n.Component(FeatureTasks).(*tasks.Registry).Set("test", tasks.Report{Tasks: []tasks.Local{failing}})
		},
		problem: "task_failed", metric: `heartbeat_problem{code="task_failed",severity="warning",subject="n1"} 1`,
	},
	FeatureLinks: {
		use: func(*testing.T, *gossip.Node) error { return nil }, metric: `heartbeat_link_problems{state="broken"} 0`,
		restored: `heartbeat_incident_members{group="n2",kind="broken",peers="n3"} 1`,
	},
	FeatureKeys: {use: func(*testing.T, *gossip.Node) error { return nil }, metric: "heartbeat_encryption_keys 0"},
	FeatureAnnouncements: {
		use:    func(_ *testing.T, n *gossip.Node) error { return n.Announce("deploy", "v2") },
		stream: "/v1/events", event: EventAnnouncement,
		metric: "heartbeat_announcements 1", restored: "heartbeat_announcements 1",
	},
	FeatureLeads: {
		use: func(t *testing.T, n *gossip.Node) error {
			bootstrap(t, n)
			_, err := n.Campaign(t.Context(), "db", gossip.CampaignOptions{})
			return err
		},
		stream: "/v1/events", event: EventLead, metric: "heartbeat_lead_taken_total 1",
	},
	FeatureSessions: {
		use: func(_ *testing.T, n *gossip.Node) error {
			_, first := n.OpenSession(gossip.Session{ID: "a", TTL: time.Hour})
			_, second := n.OpenSession(gossip.Session{ID: "b", TTL: time.Hour})
			return errors.Join(first, second)
		},
		stream: "/v1/sessions/events", event: "opened", problem: "sessions_full",
		metric: `heartbeat_sessions{state="active"} 2`, restored: `heartbeat_sessions{state="active"} 2`,
	},
}

func contractNode(t *testing.T) (*gossip.Node, *Client, *harness) {
	t.Helper()
	cfg := gossip.Local()
	cfg.Name, cfg.Port, cfg.MaxSessions = "n1", 0, 2
	node, err := gossip.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	c, h := clientOf(t, ServerConfig{Node: node, Ready: func() (bool, string) { return true, "" }})
	return node, c, h
}

func bootstrap(t *testing.T, n *gossip.Node) {
	t.Helper()
	if err := n.OpenVoter(filepath.Join(t.TempDir(), "voter")); err != nil {
		t.Fatal(err)
	}
	if err := n.BootstrapVoters(t.Context(), 3*time.Second, "n1"); err != nil {
		t.Fatal(err)
	}
}

func (h *harness) awaitMetric(t *testing.T, line string) {
	t.Helper()
	eventually(t, line, func() bool {
		_, _, body := h.do(t, http.MethodGet, "/metrics", "")
		return strings.Contains(body, "\n"+line+"\n")
	})
}

func TestComponentContract(t *testing.T) {
	t.Parallel()
	restored, _, old := contractNode(t)
	for _, store := range restored.Stores() {
		samples, _ := filepath.Glob(filepath.Join("testdata", "*", store.Name))
		if len(samples) == 0 {
			t.Fatalf("store %s needs a sample in testdata/RELEASE/", store.Name)
		}
		saved, err := os.ReadFile(samples[0])
		if err := errors.Join(err, store.Restore(saved)); err != nil {
			t.Fatal(err)
		}
	}
	for _, feature := range restored.Features() {
		want, listed := contracts[feature]
		if !listed {
			t.Fatalf("component %s needs an entry in contracts", feature)
		}
		if want.restored != "" {
			old.awaitMetric(t, want.restored)
		}
		t.Run(feature, func(t *testing.T) {
			t.Parallel()
			want.check(t, feature)
		})
	}
}

func (want contract) check(t *testing.T, feature string) {
	node, c, h := contractNode(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if info, err := c.Info(ctx); err != nil || !info.Features.Has(feature) {
		t.Errorf("the feature is not advertised: %+v, %v", info, err)
	}
	if !slices.ContainsFunc(h.server.capabilities(), func(c capability) bool { return c.feature == feature }) {
		t.Error("the feature has no table in capabilities")
	}
	if problems := node.Problems(); len(problems) > 0 {
		t.Errorf("an unused node has problems: %v", problems)
	}
	if err := want.use(t, node); err != nil {
		t.Fatal(err)
	}
	h.awaitMetric(t, want.metric)
	if got := node.Problems(); want.problem != "" && (len(got) != 1 || got[0].Code != want.problem) {
		t.Errorf("problems: %v, want %s", got, want.problem)
	}
	if want.event == "" {
		return
	}
	request := streamRequest{path: want.stream, position: eventID(node.Epoch(), 0)}
	if slices.Contains(OptInEvents(), want.event) {
		request.query = url.Values{"include": {want.event}}
	}
	err := c.stream(ctx, request, func(ev sseEvent) error {
		if ev.name == want.event {
			return io.EOF
		}
		return nil
	})
	if err != io.EOF {
		t.Errorf("no %s event: %v", want.event, err)
	}
}
