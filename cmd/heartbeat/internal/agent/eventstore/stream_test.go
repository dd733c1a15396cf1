package eventstore

import (
	"context"
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// run starts a node whose buffer holds 16 events, and makes more than that, with leader changes among them. The
// latest events are only in the buffer, unless recordAll is set.
func run(t *testing.T, s *Store, recordAll bool) (*httpapi.Client, *gossip.Node) {
	cfg := gossip.Local()
	cfg.Name, cfg.Port, cfg.EventBuffer = "n1", 0, 16
	node, err := gossip.Start(t.Context(), cfg)
	must(t, err)
	t.Cleanup(func() { _ = node.Close() })
	must(t, node.OpenVoter(filepath.Join(t.TempDir(), "voter")))
	must(t, node.BootstrapVoters(t.Context(), 3*time.Second, "n1"))
	next := httpapi.WatchEvents(node)
	record := func(until string) {
		var batch []httpapi.Event
		for len(batch) == 0 || batch[len(batch)-1].Kind != until {
			ev, err := next(t.Context())
			must(t, err)
			batch = append(batch, ev)
		}
		must(t, s.Append(batch, time.Now()))
	}
	for i := range 24 {
		if i == 3 {
			_, err := node.Campaign(t.Context(), "db", gossip.CampaignOptions{})
			must(t, err)
			record(httpapi.EventLead)
		}
		_, err := node.UpdateTags(t.Context(), map[string]string{"i": fmt.Sprint(i)}, nil)
		if must(t, err); recordAll || i < 20 {
			record("updated")
		}
	}
	api, err := httpapi.New(httpapi.ServerConfig{Node: node, Ready: func() (bool, string) { return true, "" }, Events: s})
	must(t, err)
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	client, err := httpapi.NewClient(httpapi.ClientConfig{Address: server.Listener.Addr().String()})
	must(t, err)
	t.Cleanup(client.Close)
	return client, node
}

func TestEveryCursorResumesAcrossRestarts(t *testing.T) {
	t.Parallel()
	s := open(t, filepath.Join(t.TempDir(), "events.db"), roomy)
	_, first := run(t, s, true)
	must(t, first.Close())
	client, _ := run(t, s, false)
	read := func(opts httpapi.EventOptions) (lines []string) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		opts.NoFollow = true
		must(t, client.Events(ctx, opts, func(ev httpapi.Event) error {
			lines = append(lines, ev.ID+" "+ev.Kind)
			return nil
		}))
		return lines
	}
	for leads, include := range map[int][]string{0: nil, 2: {httpapi.EventLead}} {
		all := read(httpapi.EventOptions{Since: "1h", Include: include})
		for kind, want := range map[string]int{"lost": 1, "reset": 2, "updated": 48, "lead": leads} {
			if got := strings.Count(strings.Join(all, "\n"), " "+kind); got != want {
				t.Fatalf("%d events of kind %s, want %d: %q", got, kind, want, all)
			}
		}
		for i := 1; i < len(all); i++ { // the first says where the history begins
			id, _, _ := strings.Cut(all[i], " ")
			if rest := read(httpapi.EventOptions{Since: id, Include: include}); !slices.Equal(rest, all[i+1:]) {
				t.Errorf("after %s:\n got %q\nwant %q", id, rest, all[i+1:])
			}
		}
	}
	if got := read(httpapi.EventOptions{Since: time.Now().Format(time.RFC3339Nano)}); len(got) > 0 {
		t.Errorf("since now: %q", got)
	}
	if got := read(httpapi.EventOptions{Since: "1h", Name: "other"}); len(got) != 3 {
		t.Errorf("a filter lets more than the notices through: %q", got)
	}
}
