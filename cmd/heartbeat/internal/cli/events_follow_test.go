package cli

import (
	"context"
	"slices"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

// TestEventFilters holds which of an event of each sort the flags let through.
func TestEventFilters(t *testing.T) {
	web := &httpapi.ServiceEvent{Name: "web"}
	web.Node, web.Tags = "n2", map[string]string{"version": "2.4"}
	events := []httpapi.Event{
		{Kind: "failed", Member: &httpapi.Member{Name: "n1", State: "failed", Tags: map[string]string{"role": "db"}}},
		{Kind: httpapi.EventService, Service: web},
		{Kind: httpapi.EventAnnouncement, Announcement: &httpapi.Announcement{Node: "n3", Key: "deploy"}},
		{Kind: "condition"},
		{Kind: httpapi.EventLost},
	}
	for flags, want := range map[string]string{
		"":                      "failed service announcement condition lost",
		"--kind failed,service": "failed service",
		"--kind announcement":   "announcement",
		"--service web":         "service condition lost",
		"--service db":          "condition lost",
		"--tag version=2.*":     "service condition lost",
		"--tag role":            "failed condition lost",
		"--state failed":        "failed condition lost",
		"--state alive":         "condition lost",
	} {
		kinds, filter, service := []string(nil), httpapi.Filter{}, ""
		switch flag, value, _ := strings.Cut(flags, " "); flag {
		case "--kind":
			var err error
			if kinds, err = eventKinds([]string{value}); err != nil {
				t.Fatal(err)
			}
		case "--service":
			service = value
		case "--state":
			filter.States = []string{value}
		case "--tag":
			key, pattern, _ := strings.Cut(value, "=")
			filter.Tags = map[string]string{key: pattern + "*"}
		}
		members, err := filter.Matcher()
		if err != nil {
			t.Fatal(err)
		}
		var told []string
		f := following{kinds: kinds, service: service, members: members, note: func(string) {}, tell: func(_ context.Context, ev httpapi.Event) error {
			told = append(told, ev.Kind)
			return nil
		}}
		for _, ev := range events {
			if err := f.pass(t.Context(), ev); err != nil {
				t.Fatal(err)
			}
		}
		if !slices.Equal(told, strings.Fields(want)) {
			t.Errorf("%q lets %v through, want %s", flags, told, want)
		}
	}
}
