package rotation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// parseRings reads "0001 0002, 0001": the rings of n0, n1 and so on.
func parseRings(text string) rings {
	r := rings{}
	for i, ring := range strings.Split(text, ",") {
		r[fmt.Sprint("n", i)] = strings.Fields(ring)
	}
	return r
}

func TestChoose(t *testing.T) {
	for name, tc := range map[string]struct{ rings, want string }{
		"nothing in progress":           {"0001, 0001", "after 0001"},
		"an unrelated spare key":        {"0001 7777, 0001", "after 0001"},
		"installed here":                {"0001 0002, 0001", "0002"},
		"installed only elsewhere":      {"0001, 0001 0002", "after 0001"},
		"installed everywhere":          {"0001 0002, 0001 0002", "0002"},
		"active elsewhere":              {"0001 0002, 0002 0001", "0002"},
		"active everywhere":             {"0002 0001, 0002 0001", "0002"},
		"retired only here":             {"0002, 0002 0001", "0002"},
		"the next one has begun":        {"0002 0003, 0002 0001", "0003"},
		"generations wrap":              {"ffff 0000, ffff", "0000"},
		"two were installed":            {"0001 0002b 0002a, 0001 0002a 0002b", "0002b"},
		"one of two is active":          {"0001 0002b 0002a, 0002a 0001 0002b", "0002a"},
		"both of two are active":        {"0002a 0001 0002b, 0002b 0001 0002a", "after 0002a"},
		"half a rotation done manually": {"0001 7777, 7777 0001", "after 0001"},
	} {
		r := parseRings(tc.rings)
		got, base := r.choose(r["n0"])
		if got == "" {
			got = "after " + base
		}
		if got != tc.want {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

// Several nodes rotate at once and crash at any point, and their requests arrive late, twice or never. Every member
// must always be able to decrypt every other, and one undisturbed rotation must leave one key that is not the first.
func TestConcurrentRotations(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type request struct {
			to, target string
			step       Step
			old        []string
		}
		r, names := parseRings("0001, 0001, 0001"), []string{"n0", "n1", "n2"}
		targets, made := map[string]string{}, 0
		var network []request
		plan := func(node string) (requests []request) {
			if targets[node] == "" {
				target, base := r.choose(r[node])
				if made++; target == "" {
					target = fmt.Sprintf("%04x-%d", generation(base)+1, made)
				}
				targets[node] = target
			}
			step, members, old := r.next(targets[node])
			slices.Sort(members)
			for _, to := range members {
				requests = append(requests, request{to, targets[node], step, old})
			}
			return requests
		}
		deliver := func(q request) {
			ring := r[q.to]
			switch has := slices.Contains(ring, q.target); {
			case q.step == Install && !has:
				ring = append(ring, q.target)
			case q.step == Activate && has && mayUse(q.target, ring[0]):
				ring = append([]string{q.target}, slices.DeleteFunc(ring, func(id string) bool { return id == q.target })...)
			case q.step == Retire && ring[0] == q.target:
				ring = slices.DeleteFunc(ring, func(id string) bool { return slices.Contains(q.old, id) })
			}
			r[q.to] = ring
			for sender, sent := range r {
				for receiver, ring := range r {
					if !slices.Contains(ring, sent[0]) {
						t.Fatalf("after %+v, %s cannot decrypt %s: %v", q, receiver, sender, r)
					}
				}
			}
		}
		for range rapid.IntRange(0, 300).Draw(t, "steps") {
			node := rapid.SampledFrom(names).Draw(t, "node")
			switch action := rapid.IntRange(0, 19).Draw(t, "action"); {
			case action == 0:
				delete(targets, node)
			case action < 7:
				network = append(network, plan(node)...)
			case len(network) > 0:
				i := len(network) - 1 - rapid.IntRange(0, len(network)-1).Draw(t, "request")
				deliver(network[i])
				if action > 8 {
					network = slices.Delete(network, i, i+1)
				}
			}
		}
		clear(targets)
		for range 3 {
			for _, q := range plan("n0") {
				deliver(q)
			}
		}
		for ring := range maps.Values(r) {
			if !slices.Equal(ring, []string{targets["n0"]}) || ring[0] == "0001" {
				t.Fatalf("the rotation to %s ended with %v", targets["n0"], r)
			}
		}
	})
}
