package session

import "slices"

// Pages is how many pages there are; those of a group, of which there are Groups, have the same keepers.
const (
	Pages  = 1 << 14
	Groups = 1 << 10
)

// PageOf returns the page of a session.
func PageOf(id string) int { return int(hash(id, 0) >> 50) }

func groupOf(page int) int { return page * Groups / Pages }

func hash(text string, salt uint64) uint64 { return mix(fnv1a(text), salt) }

func fnv1a(text string) uint64 {
	x := uint64(14695981039346656037)
	for i := range len(text) {
		x = (x ^ uint64(text[i])) * 1099511628211
	}
	return x
}

func mix(x, salt uint64) uint64 {
	x ^= salt * 0x9e3779b97f4a7c15
	x ^= x >> 30 // mixed, for names and ids often differ in their last letter only
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// Placement are the members that keep copies of others' sessions: two for each page, given who is up. Its methods do
// not change it. The zero value has none and takes no room: most nodes never see a session.
type Placement struct {
	lots *[Groups]ranking
	up   map[string]*member
}

type member struct {
	name string
	seed uint64
}

// ranking holds the three members with the lowest rendezvous hashes for a group, lowest first; nil if there are fewer.
type ranking [3]*member

func (r *ranking) offer(m *member, group int) {
	salt := uint64(group) + 1
	lot := mix(m.seed, salt)
	for i := len(r) - 1; i >= 0 && (r[i] == nil || lot < mix(r[i].seed, salt)); i-- {
		if i+1 < len(r) {
			r[i+1] = r[i]
		}
		r[i] = m
	}
}

// With returns the placement for another set of members. Only groups that lost a member are ranked from scratch.
func (k *Placement) With(up []string) *Placement {
	next := &Placement{lots: new([Groups]ranking), up: make(map[string]*member, len(up))}
	all, joined := make([]*member, 0, len(up)), []*member(nil)
	for _, name := range up {
		m := k.up[name]
		if m == nil {
			m = &member{name, fnv1a(name)}
			joined = append(joined, m)
		}
		next.up[name], all = m, append(all, m)
	}
	if k.lots != nil {
		*next.lots = *k.lots
	}
	someLeft := len(all)-len(joined) < len(k.up)
	for group := range next.lots {
		r, candidates := &next.lots[group], joined
		if someLeft && slices.ContainsFunc(r[:], func(m *member) bool { return m != nil && !next.Up(m.name) }) {
			*r, candidates = ranking{}, all
		}
		for _, m := range candidates {
			r.offer(m, group)
		}
	}
	return next
}

// Up says whether a member is up.
func (k *Placement) Up(name string) bool { return k.up[name] != nil }

// Of returns the keepers of an owner's page, at most two: somebody else than the owner.
func (k *Placement) Of(page int, owner string) []string {
	return k.appendOf(make([]string, 0, 2), page, owner) // inlined, so callers do not allocate
}

func (k *Placement) appendOf(names []string, page int, owner string) []string {
	if k.lots == nil {
		return nil
	}
	for _, m := range k.lots[groupOf(page)] {
		if m != nil && m.name != owner && len(names) < 2 {
			names = append(names, m.name)
		}
	}
	return names
}
