package scenario

import (
	"math"
	"strings"
	"testing"
	"time"
)

func parseSixNodes(t *testing.T, text string) *Scenario {
	t.Helper()
	s, err := Parse("test.yaml", []byte("version: 1\nname: test\ncluster: {nodes: 6}\n"+text), Options{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func resolveSeed(t *testing.T, s *Scenario, seed uint64) *Plan {
	t.Helper()
	plan, err := s.Resolve(seed)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func TestBurstsHaveTheirLossAndLength(t *testing.T) {
	for name, tt := range map[string]struct {
		text string
		with [2]int // a link that shares the bursts of n1 -> n4
	}{
		"network": {"network: {loss: 20%, burst: 1s}", [2]int{0, 5}},
		"zone":    {"zones: {a: {nodes: n1..n3, loss: 20%, burst: 1s}}", [2]int{4, 1}},
		"link":    {"timeline: [{at: 0s, for: 9h, link: {from: [n1, n2], to: all, both: true, loss: 20%, burst: 1s}}]", [2]int{5, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			s := parseSixNodes(t, tt.text)
			truths := make([]*Truth, 2)
			for seed := range truths {
				plan := resolveSeed(t, s, uint64(seed))
				truths[seed] = NewTruth(plan)
				if len(plan.Actions) > 0 {
					truths[seed].Apply(plan.Actions[0])
				}
			}
			truth := truths[0]
			if mean := truth.Link(0, 3, UDP); mean.Cut || mean.Loss != 0.2 {
				t.Errorf("the oracle sees %q, want a loss of 20%% without a cut", mean)
			}
			const samples, step = 200_000, 40 * time.Millisecond
			var lost, bursts, inBothSeeds float64
			before := false
			for i := range time.Duration(samples) {
				l := truth.LinkAt(0, 3, UDP, i*step)
				if l.Loss != 0 || l.Cut != truth.LinkAt(tt.with[0], tt.with[1], TCP, i*step).Cut {
					t.Fatalf("at %v the link is %q, and differs from one with the same source", i*step, l)
				}
				if l.Cut {
					lost++
					if !before {
						bursts++
					}
					if truths[1].LinkAt(0, 3, UDP, i*step).Cut {
						inBothSeeds++
					}
				}
				before = l.Cut
			}
			if loss := lost / samples; math.Abs(loss-0.2) > 0.02 {
				t.Errorf("lost %.3f, want 0.2", loss)
			}
			if length := lost / bursts * step.Seconds(); math.Abs(length-1) > 0.1 {
				t.Errorf("a burst lasts %.2f s on average, want 1 s", length)
			}
			if shared := inBothSeeds / lost; math.Abs(shared-0.2) > 0.05 {
				t.Errorf("another seed shares %.2f of the bursts' time, want 0.2 as by chance", shared)
			}
		})
	}
}

func TestBadBurstsAndRanges(t *testing.T) {
	for text, want := range map[string]string{
		"network: {burst: 1s}":               "network.burst: has no effect without loss",
		"network: {loss: 1%, burst: 5us}":    "must be at least 1ms",
		"zones: {a: {nodes: n1, burst: 1s}}": "zones.a.burst: has no effect without loss",
		"timeline: [{at: 0s, for: 1s, link: {from: n1, to: n2, loss: 100%, burst: 1s}}]": "no effect with a loss of 100%",
		"timeline: [{at: 0s, for: 0s..2s, pause: n1}]":                                   "starts at 0",
		"timeline: [{at: 0s, for: 3s..2s, pause: n1}]":                                   "is reversed",
		"timeline: [{at: 0s, for: 1s..5s, every: 4s, times: 2, pause: n1}]":              "the step takes 5s",
	} {
		_, err := Parse("test.yaml", []byte("version: 1\nname: test\ncluster: {nodes: 6}\n"+text), Options{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestEachOccurrenceDrawsItsDuration(t *testing.T) {
	s := parseSixNodes(t, "timeline: [{at: 0s, for: 500ms..3s, every: 3s, times: 200, pause: {nodes: one}}]")
	actions := resolveSeed(t, s, 1).Actions
	shortest, longest := time.Hour, time.Duration(0)
	for i := 0; i < len(actions); i += 2 {
		length := actions[i+1].At - actions[i].At
		shortest, longest = min(shortest, length), max(longest, length)
	}
	if shortest < 500*time.Millisecond || shortest > 600*time.Millisecond {
		t.Errorf("the shortest pause took %v", shortest)
	}
	if longest > 3*time.Second || longest < 2900*time.Millisecond {
		t.Errorf("the longest pause took %v", longest)
	}
}

func TestStretchedMakesEveryFaultAQuarterLonger(t *testing.T) {
	s := parseSixNodes(t, `network: {loss: 1%, burst: 4s}
zones: {a: {nodes: n1..n2, loss: 1%, burst: 4s}}
timeline:
  - {at: 4s, for: 1s..4s, every: 4s, times: 3, pause: {nodes: one}}
  - {at: 4s, for: 8s, flap: {down: 1s, up: 2s}, link: {from: n1, to: all, loss: 5%, burst: 4s}}
  - {at: 8s, for: 4s, stall: {nodes: n3, late: 1s..4s}}
  - {at: 20s, restart: {nodes: n1..n2, down: 4s, stagger: 1s}}
  - {at: 30s, kill: {nodes: n4..n5, stagger: 1s}}
  - {at: 40s, start: {nodes: n4..n5, stagger: 1s}}`)
	stretched := s.Stretched()
	before, after := resolveSeed(t, s, 7), resolveSeed(t, stretched, 7)
	for i, a := range before.Actions {
		if b := after.Actions[i]; a.Verb != b.Verb || (b.At-a.At*5/4).Abs() > 2*time.Millisecond {
			t.Errorf("%v became %v", a, b)
		}
	}
	for name, d := range map[string]time.Duration{
		"network": stretched.Network.Burst, "zone": stretched.Zones["a"].Burst, "link": stretched.Timeline[1].Link.Burst,
		"stall": stretched.Timeline[2].Stall.Late.Max, "brief_outage": stretched.BriefOutage * 4 / 5,
	} {
		if d != 5*time.Second {
			t.Errorf("%s has %v, want 5s", name, d)
		}
	}
	if s.Zones["a"].Burst != 4*time.Second || s.Timeline[1].Link.Burst != 4*time.Second {
		t.Error("the original scenario has changed")
	}
}
