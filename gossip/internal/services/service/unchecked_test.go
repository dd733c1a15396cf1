package service

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/membership"
)

func TestUncheckedInstancesLoseTheirTraffic(t *testing.T) {
	absent := func(state membership.State, since time.Duration) place {
		return place{state: state, since: since, says: Passing, port: 80, answer: Accepts}
	}
	places := map[rune]place{
		'c': {state: membership.Alive, says: Passing, port: 80},
		'f': {state: membership.Alive, says: Failing, port: 80},
		'r': absent(membership.Left, uncheckedFor-time.Second), // restarting
		's': absent(membership.Left, uncheckedFor),             // stopped
		'k': absent(membership.Failed, time.Hour),              // killed
	}
	for _, c := range []struct {
		name, instances, serving string
		condition                membership.Condition
		first                    func(*Body)
		tags                     []string // of each instance
	}{
		{name: "a stop", instances: "ccs", serving: "++-"},
		{name: "a crash", instances: "ck", serving: "+-"},
		{name: "a restart", instances: "ccr", serving: "+++"},
		{name: "a restart long after a crash", instances: "ckr", serving: "+-+"},
		{name: "the only checked agent restarts", instances: "kr", serving: "-+"},
		{name: "most agents are down", instances: "csk", serving: "+++"},
		{name: "most agents stop one after another", instances: "csr", serving: "+++"},
		{name: "the checked ones fail", instances: "ffs", serving: "--+"},
		{name: "this node is cut off", instances: "cck", serving: "+++", condition: membership.Minority},
		{name: "only a canary is checked", instances: "cs", serving: "++", first: func(b *Body) { b.Weight = 1 }},
		{name: "too few would be left", instances: "ccs", serving: "+++", first: func(b *Body) { b.MinHealthy = 3 }},
		{name: "the only primary", instances: "ccs", serving: "+++", tags: []string{"role=replica", "role=replica", "role=primary"}},
		{name: "a replica and the primary", instances: "ccss", serving: "++-+", tags: []string{"r=1", "r=1", "r=1", "r=2"}},
		{name: "a checked one has more tags", instances: "ccs", serving: "++-", tags: []string{"a", "a b=1 c", "a b=1"}},
		{name: "no checked one has both tags", instances: "ccs", serving: "+++", tags: []string{"a", "b", "a b"}},
		{name: "the other primary fails", instances: "cfs", serving: "+-+", tags: []string{"", "primary", "primary"}},
		{name: "only check IDs differ", instances: "cs", serving: "+-", tags: []string{"consul.check_id=1", "consul.check_id=2"}},
	} {
		var now, healthy []place
		for _, letter := range c.instances {
			now, healthy = append(now, places[letter]), append(healthy, places['c'])
		}
		f := facts(cmp.Or(c.condition, membership.Connected), now)
		f.Before = Find(facts(membership.Connected, healthy))
		slots := slices.Collect(f.Slots)
		if c.first != nil {
			c.first(slots[0].Body)
		}
		for n, tags := range c.tags {
			slots[n].Body.Tags = map[string]string{}
			for text := range strings.FieldsSeq(tags) {
				key, value, _ := strings.Cut(text, "=")
				slots[n].Body.Tags[key] = value
			}
		}
		f.Slots = slices.Values(slots)
		list, got := Find(f), ""
		for _, i := range list.Of("web") {
			got += map[bool]string{true: "+", false: "-"}[i.Serving]
		}
		if got != c.serving {
			t.Errorf("%s: serving %s, want %s", c.name, got, c.serving)
		}
		if strings.Contains(c.instances, "r") && !list.Expires.Equal(f.Now.Add(time.Second)) {
			t.Errorf("%s: the list expires at %v", c.name, list.Expires)
		}
	}
}
