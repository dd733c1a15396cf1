package lead

// Voters of earlier releases would drop the fields that per-lead leases, priorities and records add, and so grant a
// lead too early or to the wrong node. A group is therefore sealed before it uses them:
//
//   - The Raft leader seals itself when every voter has confirmed support.
//   - A sealed voter's messages and file are unreadable to earlier releases, and it ignores their messages.
//   - A voter that hears a sealed one is sealed too, and saves that before it responds.
//
// So an entry that needs these features is committed only on a majority that cannot vote for an earlier release.

// Level is the protocol level of this release. Earlier ones have level 0.
const Level = 1

// sealMark precedes the saved state of a sealed voter. MessagePack never uses this byte.
const sealMark = 0xc1

// Extended reports whether a claim needs features that earlier releases lack.
func (c Claim) Extended() bool {
	return c.Terms != Terms{} || c.Write != nil
}

// Learn notes the protocol level of a member's release.
func (v *Voter) Learn(member string, level uint8) {
	for _, m := range v.table.Members {
		if m.Name == member {
			v.levels[m.ID] = level
		}
	}
}

// old returns the voters that keep the group from being sealed.
func (v *Voter) old() (names []string) {
	for _, m := range v.table.Members {
		if !v.sealed && m.ID != v.id && v.levels[m.ID] < Level {
			names = append(names, m.Name)
		}
	}
	return names
}

func (v *Voter) seal() {
	if !v.sealed {
		v.sealed, v.unsaved = true, true
	}
}
