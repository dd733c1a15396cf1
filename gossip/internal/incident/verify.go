package incident

import "slices"

// Pairing returns at most that many tests that check an incident. If there is room, each of the senders and receivers
// is in one.
func (i Incident) Pairing(senders, receivers []string, most int) (tests []Test) {
	runs, answers := limits(i.Fault)
	senders, receivers = withoutSubgroup(senders, receivers), withoutSubgroup(receivers, senders)
	testers, peers := senders, receivers
	if i.Fault&outbound == 0 && len(receivers) > len(senders) {
		testers, peers = receivers, senders
	}
	count := min(max(len(testers), len(peers)), runs*len(testers), answers*len(peers), most)
	for k := range count {
		t := Test{From: testers[k%len(testers)], To: peers[k%len(peers)], For: i.Fault}
		if t.From == t.To {
			t.To = peers[(k+1)%len(peers)]
		}
		tests = append(tests, t)
	}
	return tests
}

// withoutSubgroup returns the group without the other one, if that is a part of it. When n0 and n3 have lost UDP, their
// group is part of the one that cannot reach them. Their own link stays faulty when only n3 is repaired.
func withoutSubgroup(group, other []string) []string {
	inOther := make(map[string]bool, len(other))
	for _, name := range other {
		inOther[name] = true
	}
	rest := slices.DeleteFunc(slices.Clone(group), func(name string) bool { return inOther[name] })
	if len(rest) == 0 || len(rest)+len(other) != len(group) {
		return group
	}
	return rest
}

// ConfirmedBy reports whether the results that found the fault still show the incident. A large group may lack some,
// because members that are short of budget could not search either. But each member of a small one needs its own.
func (i Incident) ConfirmedBy(faulty []Result) bool {
	shown := make(map[string]bool)
	for _, r := range faulty {
		shown[r.From], shown[r.To] = true, true
	}
	for _, group := range [][]string{i.From, i.To} {
		if len(group) <= listed && slices.ContainsFunc(group, func(name string) bool { return !shown[name] }) {
			return false
		}
	}
	return len(shown) > 0
}

// RefutedBy reports whether the test of a link between the groups shows that the incident no longer holds as it is.
func (i Incident) RefutedBy(r Result) bool {
	g := graph{{}, {}}
	if i.Separates(r.From, r.To) {
		g.record(0, 1, r)
	} else {
		g.record(1, 0, r)
	}
	backWorks := !i.Directed && g.has(i.Fault, 1, 0) == absent
	return backWorks || g.has(i.Fault, 0, 1) == absent
}

// Exceeds reports whether a test has found more than the incidents say: another fault, or another direction.
func Exceeds(r Result, incidents []Incident) bool {
	out, in := r.Out, r.In
	unnamed := r.Found != 0
	for _, i := range incidents {
		if i.Fault == r.Found && i.Between(r.From, r.To) {
			unnamed = false
			out = out && !i.affects(r.From, r.To)
			in = in && !i.affects(r.To, r.From)
		}
	}
	otherWay := out || in
	return unnamed || otherWay
}

func (i Incident) affects(from, to string) bool {
	if i.Directed {
		return i.Separates(from, to)
	}
	return i.Between(from, to)
}
