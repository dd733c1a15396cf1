package service

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// The size limits apply to compressed definitions, and the output of compress/flate changes between Go releases. These
// tests hold the sizes that release 0.12.0 accepted, so that no compiler makes a saved definition invalid.

// tagTexts generate text that compresses in different ways.
var tagTexts = map[string]func(*rand.Rand) string{
	"noise":  func(r *rand.Rand) string { return noise(r, 10) },
	"hashes": func(r *rand.Rand) string { return fmt.Sprintf("%x", r.Uint64()) },
	"bits":   func(r *rand.Rand) string { return fmt.Sprint(r.IntN(2)) },
	"labels": func(r *rand.Rand) string {
		lines := strings.Split(traefikTags, "\n")
		return strings.ReplaceAll(lines[r.IntN(len(lines))], "APP", fmt.Sprintf("%x", r.Uint32()))
	},
	"fragments": func(r *rand.Rand) string {
		from := r.IntN(len(traefikTags) - 10)
		return strings.ReplaceAll(traefikTags[from:from+3+r.IntN(7)], "\n", ".")
	},
}

// tagged returns an instance whose tag values have size bytes in total.
func tagged(kind string, seed, size int) Body {
	r, text := rand.New(rand.NewPCG(uint64(seed), 1)), ""
	for len(text) < size {
		text += tagTexts[kind](r)
	}
	b := Body{Name: "web", ID: fmt.Sprint("i", seed), Port: 80, State: Passing, Tags: map[string]string{}}
	for from := 0; from < size; from += 100 {
		b.Tags[fmt.Sprint("k", from/100)] = text[from:min(from+100, size)]
	}
	return b
}

func TestLargestInstancesStayValid(t *testing.T) {
	for kind, sizes := range map[string][]int{
		"noise":     {905, 904, 907, 904, 903, 905, 904, 904, 907, 905, 905, 903},
		"hashes":    {1426, 1423, 1422, 1425, 1427, 1429, 1419, 1426, 1428, 1426, 1427, 1425},
		"labels":    {2587, 2600, 2422, 2544, 2501, 2558, 2643, 2580, 2590, 2572, 2500, 2527},
		"fragments": {1572, 1535, 1573, 1548, 1524, 1580, 1587, 1580, 1549, 1559, 1549, 1522},
	} {
		for seed, size := range sizes {
			b := tagged(kind, seed, size)
			if err := b.Validate(); err != nil {
				t.Errorf("%s, seed %d: %v", kind, seed, err)
				continue
			}
			b.State, b.Reason = Failing, "connection refused"
			got, err := DecodeEntry(Layout{}.pack(b)[0].Encode())
			if err != nil || got[0].Reason != b.Reason {
				t.Errorf("%s, seed %d: the reason is lost: %+v, %v", kind, seed, got, err)
			}
		}
	}
}

// With back-references, Go 1.27 takes 872 bytes for this instance, which 0.12.0 accepts.
func TestInstanceOfTwoCharactersStaysValid(t *testing.T) {
	b := tagged("bits", 73, 3557)
	if err := b.Validate(); err != nil {
		t.Fatal(err)
	}
	got, err := DecodeEntry(Layout{}.pack(b)[0].Encode())
	if err != nil || !maps.Equal(got[0].Tags, b.Tags) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestFullestNodesStayValid(t *testing.T) {
	testtier.System(t)
	for _, c := range []struct {
		kind            string
		size, instances int
	}{
		{"noise", 150, 224}, {"noise", 330, 104}, {"noise", 500, 63},
		{"hashes", 150, 364}, {"hashes", 330, 156}, {"hashes", 500, 104},
		{"labels", 150, 512}, {"labels", 330, 308}, {"labels", 500, 208},
		{"fragments", 150, 410}, {"fragments", 330, 187}, {"fragments", 500, 104},
	} {
		var l Layout
		for seed := range c.instances {
			var err error
			if l, err = l.Put(tagged(c.kind, seed, c.size), MaxEntries); err != nil {
				t.Errorf("%+v: %v", c, err)
				break
			}
		}
	}
}
