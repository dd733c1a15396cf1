package search

import (
	"strings"
	"testing"
)

func TestShrinkKeepsOnlyWhatFails(t *testing.T) {
	fails := func(text string) bool {
		return strings.Contains(text, "reject: true") && strings.Contains(text, "kill:")
	}
	shrunk := 0
	for number := range uint64(20) {
		if s := Draw(Mixed, number); fails(s.YAML) {
			shrunk++
			if got := shrink(s.YAML, fails); strings.Count(got, "  - ") != 2 || size(got) > 3 {
				t.Errorf("%s: want two steps and at most three nodes, got\n%s", s.Name, got)
			}
		}
	}
	if shrunk == 0 {
		t.Error("no mixed situation has a rejecting link")
	}
}

func TestWithoutNodes(t *testing.T) {
	got := withoutNodes("cluster: {nodes: 6}\n  - {from: n1..n4, to: [n6, n2]}\n  - {nodes: n3}\n", 2, 3)
	if want := "cluster: {nodes: 4}\n  - {from: [n1, n2], to: [n4]}\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
