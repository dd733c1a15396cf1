package main

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
)

// topology is a cluster with some links cut. Bit j of links[i] is set if nodes i and j reach each other, or i is j.
type topology struct{ links []uint }

func pairs(nodes int) (all [][2]int) {
	for i := range nodes {
		for j := range i {
			all = append(all, [2]int{j, i})
		}
	}
	return all
}

// connected returns all connected topologies with at least one cut link, up to renaming.
func connected(nodes int) (all []topology) {
	links, renamings := pairs(nodes), permutations(nodes)
	seen := make([]bool, 1<<len(links))
	for cuts := 1; cuts < len(seen); cuts++ {
		if seen[cuts] {
			continue
		}
		for _, name := range renamings {
			renamed := 0
			for bit, l := range links {
				a, b := name[l[0]], name[l[1]]
				renamed |= cuts >> bit & 1 << slices.Index(links, [2]int{min(a, b), max(a, b)})
			}
			seen[renamed] = true
		}
		t := topology{slices.Repeat([]uint{1<<nodes - 1}, nodes)}
		for bit, l := range links {
			if cuts>>bit&1 != 0 {
				t.links[l[0]] &^= 1 << l[1]
				t.links[l[1]] &^= 1 << l[0]
			}
		}
		if t.within(nodes, 0) {
			all = append(all, t)
		}
	}
	return all
}

func permutations(n int) (all [][]int) {
	if n == 0 {
		return [][]int{nil}
	}
	for _, rest := range permutations(n - 1) {
		for at := range n {
			all = append(all, slices.Insert(slices.Clone(rest), at, n-1))
		}
	}
	return all
}

// within reports whether every node reaches every other in that many hops, without the nodes in the set down.
func (t topology) within(hops int, down uint) bool {
	for from := range t.links {
		reached := uint(1) << from
		for range hops {
			for via, before := 0, reached&^down; via < len(t.links); via++ {
				reached |= t.links[via] * (before >> via & 1)
			}
		}
		if down>>from&1 == 0 && bits.OnesCount(reached|down) < len(t.links) {
			return false
		}
	}
	return true
}

func (t topology) oneRelay() bool { return t.within(2, 0) }

// expendable returns the nodes whose death leaves the others connected.
func (t topology) expendable() (nodes []int) {
	for n := range t.links {
		if t.within(len(t.links), 1<<n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (t topology) cuts() (cut [][2]int) {
	return slices.DeleteFunc(pairs(len(t.links)), func(l [2]int) bool { return t.links[l[0]]>>l[1]&1 != 0 })
}

// String lists the size and the cut links, as in 5-12-34.
func (t topology) String() string {
	name := []string{fmt.Sprint(len(t.links))}
	for _, l := range t.cuts() {
		name = append(name, fmt.Sprintf("%d%d", l[0]+1, l[1]+1))
	}
	return strings.Join(name, "-")
}
