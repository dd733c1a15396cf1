package search

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"heartbeat/gossip/usertext"
	"heartbeat/simulator"
)

// Shrink removes steps and nodes from a confirmed loss for as long as the same kind of loss is confirmed.
func Shrink(ctx context.Context, o Outcome, opts simulator.Options) (Outcome, error) {
	var err error
	shrink(o.YAML, func(text string) bool {
		if err != nil {
			return false
		}
		s := o.Situation
		s.YAML = text
		var smaller Outcome
		smaller, err = confirm(ctx, s, opts)
		lost := err == nil && (o.Slower && smaller.Slower || o.LessAccurate && smaller.LessAccurate)
		if lost {
			o = smaller
		}
		return lost
	})
	return o, err
}

// shrink returns a scenario that still fails, and from which no single step or node can be removed. It understands
// only the text that Draw writes.
func shrink(text string, fails func(string) bool) string {
	accept := func(smaller string) bool {
		if _, err := simulator.Parse("smaller.yaml", []byte(smaller)); err != nil || !fails(smaller) {
			return false
		}
		text = smaller
		return true
	}
	for before := ""; before != text; {
		before = text
		for i := strings.Count(text, "\n"); i >= 0; i-- {
			if lines := strings.SplitAfter(text, "\n"); strings.HasPrefix(lines[i], "  - ") {
				accept(strings.Join(slices.Delete(lines, i, i+1), ""))
			}
		}
		for count := size(text) / 2; count > 0; count /= 2 {
			for last := size(text); last >= count; last -= count {
				accept(withoutNodes(text, last-count+1, last))
			}
		}
	}
	return text
}

var (
	clusterSize = usertext.Pattern(`cluster: \{nodes: (\d+)`)
	nodeList    = usertext.Pattern(`\[n\d+(, n\d+)*\]|\bn\d+(\.\.n\d+)?`)
	number      = usertext.Pattern(`\d+`)
)

func size(text string) int {
	n, _ := strconv.Atoi(clusterSize().FindStringSubmatch(text)[1])
	return n
}

// withoutNodes removes the nodes first to last, counted from 1, and the steps that are left without nodes. Later nodes
// take their names.
func withoutNodes(text string, first, last int) string {
	count := last - first + 1
	text = clusterSize().ReplaceAllString(text, fmt.Sprint("cluster: {nodes: ", size(text)-count))
	text = nodeList().ReplaceAllStringFunc(text, func(names string) string {
		var kept []int
		for _, n := range numbers(names) {
			if n < first {
				kept = append(kept, n-1)
			} else if n > last {
				kept = append(kept, n-1-count)
			}
		}
		return list(kept)
	})
	lines := strings.SplitAfter(text, "\n")
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return strings.Contains(line, "[]") }), "")
}

// numbers returns the numbers of the nodes in a name, list or range.
func numbers(names string) (all []int) {
	for _, digits := range number().FindAllString(names, -1) {
		n, _ := strconv.Atoi(digits)
		for strings.Contains(names, "..") && len(all) > 0 && all[len(all)-1] < n-1 {
			all = append(all, all[len(all)-1]+1)
		}
		all = append(all, n)
	}
	return slices.Compact(all)
}
