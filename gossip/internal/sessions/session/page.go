package session

import (
	"hash/fnv"
	"slices"
)

// Pages is how many pages there are; those of a group, of which there are Groups, have the same keepers.
const (
	Pages  = 1 << 14
	Groups = 1 << 10
)

// PageOf returns the page of a session.
func PageOf(id string) int { return int(hash(id, 0) >> 50) }

func groupOf(page int) int { return page * Groups / Pages }

func hash(text string, salt uint64) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text))
	x := h.Sum64() ^ salt*0x9e3779b97f4a7c15
	x ^= x >> 30 // mixed, for names and ids often differ in their last letter only
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// Keepers are the members that keep copies of others' sessions: two for each page, given who is up. Its methods do not change it.
// The zero value has none and takes no room: most nodes never see a session.
type Keepers struct {
	lots *[Groups][3]string // the three with the lowest lots, the lowest first; empty where there are fewer
	up   map[string]bool
}

// NewKeepers draws the keepers among the members that are up.
func NewKeepers(up []string) *Keepers {
	k := &Keepers{lots: new([Groups][3]string), up: map[string]bool{}}
	for _, name := range up {
		k.up[name] = true
	}
	type lot struct {
		number uint64
		name   string
	}
	for group := range k.lots {
		var lowest [3]lot
		for _, name := range up {
			l := lot{hash(name, uint64(group)+1), name}
			for i := range lowest {
				if lowest[i].name == "" || l.number < lowest[i].number {
					l, lowest[i] = lowest[i], l
				}
				if l.name == "" {
					break
				}
			}
		}
		for i := range lowest {
			k.lots[group][i] = lowest[i].name
		}
	}
	return k
}

// Up says whether a member is up.
func (k *Keepers) Up(name string) bool { return k.up[name] }

// Of returns the keepers of an owner's page, at most two: somebody else than the owner.
func (k *Keepers) Of(page int, owner string) []string {
	if k.lots == nil {
		return nil
	}
	lots := k.lots[groupOf(page)]
	keepers := slices.DeleteFunc(lots[:], func(name string) bool { return name == "" || name == owner })
	return keepers[:min(2, len(keepers))]
}
