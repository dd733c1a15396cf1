package service

import (
	"cmp"
	"math"
	"slices"
)

// Order sorts instances for a key: equal keys have the same order at every node, each instance comes first for a share of the keys as large as its
// weight, and when one goes only its own keys move. Those that serve come before the others. (Weighted rendezvous hashing.)
func Order(instances []Instance, key string) {
	type identity struct{ node, id string }
	score := make(map[identity]float64, len(instances))
	for _, i := range instances {
		name := i.Member.Name
		if i.Key() != i.Name { // all nodes must derive the same keys, so this form cannot change
			name += "\x00" + i.ID
		}
		score[identity{i.Member.Name, i.ID}] = lot(key, name, i.Weight)
	}
	slices.SortStableFunc(instances, func(a, b Instance) int {
		if a.Serving != b.Serving {
			if a.Serving {
				return -1
			}
			return 1
		}
		return cmp.Or(cmp.Compare(score[identity{b.Member.Name, b.ID}], score[identity{a.Member.Name, a.ID}]), compare(a, b))
	})
}

// lot is what a node draws for a key. The hash, FNV-1a finished as SplitMix64 does, is a promise to clients that keep something at the instance.
func lot(key, node string, weight uint8) float64 {
	h := uint64(14695981039346656037)
	for _, text := range []string{key, "\x00", node} {
		for i := range len(text) {
			h = (h ^ uint64(text[i])) * 1099511628211
		}
	}
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	h ^= h >> 31
	share := (float64(h>>11) + 0.5) / (1 << 53) // above 0, below 1
	if weight == 0 {
		return share - 1 // behind all that have a weight
	}
	return float64(weight) / -math.Log(share)
}
