package cause

// Occupant is what a connection to a member's gossip port has shown. It is zero if the host did not react.
type Occupant struct {
	Refused, Accepted bool // by the host
	// Member says that the member itself has answered. Stranger is a phrase for anything else that has.
	Member   bool
	Stranger string
}
