package rotation

import (
	"maps"
	"slices"
	"strconv"
)

// generation is the first 16 bits of a key's ID. Rotate draws random keys until one has the generation after the
// current key's. That reveals nothing beyond the ID, which is public.
func generation(id string) uint16 {
	n, _ := strconv.ParseUint(id[:min(len(id), 4)], 16, 16)
	return uint16(n)
}

func succeeds(id, older string) bool { return generation(id) == generation(older)+1 }

// newer compares generations in serial number arithmetic. The window covers any request that is still in flight.
func newer(id, older string) bool {
	ahead := generation(id) - generation(older)
	return ahead > 0 && ahead < 256
}

// mayUse is the members' rule that keeps concurrent or delayed requests from undoing an activation.
func mayUse(id, primary string) bool {
	return id == primary || generation(id) != generation(primary) && !newer(primary, id)
}

// rings are the key IDs of the members that responded, each with the primary first.
type rings map[string][]string

// choose returns the key of the rotation in progress, if own includes it. Otherwise it returns "" and the key that a
// new one must succeed. Keys are never sent on request, so a node that missed the new key replaces it with another.
func (r rings) choose(own []string) (target, base string) {
	primaries, all := map[string]bool{}, map[string]bool{}
	for _, ring := range r {
		primaries[ring[0]] = true
		for _, id := range ring {
			all[id] = true
		}
	}
	inUse := slices.Sorted(maps.Keys(primaries))
	base = own[0]
	for range inUse {
		if i := slices.IndexFunc(inUse, func(id string) bool { return newer(id, base) }); i >= 0 {
			base = inUse[i]
		}
	}
	var pending string
	for _, id := range own {
		if succeeds(id, base) {
			pending = max(pending, id)
		}
	}
	var begun, replaces bool
	for id := range all {
		begun, replaces = begun || succeeds(id, base), replaces || succeeds(base, id)
	}
	stuck := slices.ContainsFunc(inUse, func(id string) bool { return !mayUse(base, id) })
	if pending == "" && !begun && replaces && !stuck && slices.Contains(own, base) {
		return base, ""
	}
	return pending, base
}

// Step is a phase of a rotation.
type Step string

const (
	Install  Step = "install"
	Activate Step = "activate"
	Retire   Step = "retire"
	Done     Step = "done"
)

// next returns the first step that some members still need, and those members. For Retire it also returns the keys to
// remove, which exclude those of a later rotation.
func (r rings) next(target string) (step Step, members, old []string) {
	need := map[Step][]string{}
	for name, ring := range r {
		extra := slices.DeleteFunc(slices.Clone(ring), func(id string) bool { return id == target || succeeds(id, target) })
		old = append(old, extra...)
		switch {
		case !slices.Contains(ring, target):
			need[Install] = append(need[Install], name)
		case ring[0] != target:
			need[Activate] = append(need[Activate], name)
		case len(extra) > 0:
			need[Retire] = append(need[Retire], name)
		}
	}
	slices.Sort(old)
	for _, step := range []Step{Install, Activate, Retire} {
		if need[step] != nil {
			return step, need[step], slices.Compact(old)
		}
	}
	return Done, nil, nil
}
