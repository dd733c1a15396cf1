package reason

import (
	"fmt"
	"net/netip"
	"strings"
	"time"
)

// Reasons for joins, leaves and removals.
const (
	Started             Plain = "this node started"
	Joined              Plain = "it joined the cluster"
	JoinedAfterFailure  Plain = "it came back after it had failed"
	JoinedAsNewProcess  Plain = "it came back as a new process after it had failed"
	JoinedAsSameProcess Plain = "it came back after it had failed, without a restart"
	Restarted           Plain = "it is a new process, and no leave of the last one was seen"
	JoinedAfterLeave    Plain = "it joined again after it had left"
	JoinedWhileSuspect  Plain = "it rejoined while it was suspect"
	Left                Plain = "it left the cluster"
	LeftEarlier         Plain = "it left the cluster, and this node heard of it late"
	NotReturned         Plain = "it was a member before the cluster restarted, and has not come back"
	PrunedEarlier       Plain = "learned from another node's records: an operator pruned it"
)

// Updated is a change of the address, of the tags, or of both.
type Updated struct {
	From, To netip.AddrPort
	Tags     bool
}

func (r Updated) String() string {
	var what []string
	if r.From != r.To {
		what = append(what, fmt.Sprintf("its address changed from %v to %v", r.From, r.To))
	}
	if r.Tags {
		what = append(what, "its tags changed")
	}
	return strings.Join(what, " and ")
}

// Conflict is one name at two addresses.
type Conflict struct {
	Name          string
	Kept, Refused netip.AddrPort
	Own           bool // the name is this node's
}

func (r Conflict) String() string {
	if r.Own {
		return fmt.Sprintf("the node at %v uses this node's name %s too; rename one of the two", r.Refused, r.Name)
	}
	return fmt.Sprintf("two nodes use the name %s: the one at %v is kept, the one at %v is refused; rename one of them", r.Name, r.Kept, r.Refused)
}

// Remembered is another node's record of a member that is gone.
type Remembered struct {
	State fmt.Stringer
	For   time.Duration
}

func (r Remembered) String() string {
	return fmt.Sprintf("learned from another node's records: %v for %v", r.State, r.For.Round(time.Second))
}

// Forgotten is the end of the retention.
type Forgotten struct {
	State fmt.Stringer
	For   time.Duration
}

func (r Forgotten) String() string {
	return fmt.Sprintf("forgotten: %v for %v", r.State, r.For)
}

// Displaced is a member that was gone when a full table needed room.
type Displaced struct{ By string }

func (r Displaced) String() string {
	return "forgotten to make room for " + r.By
}

// ForcedOut is an operator's order; At is the node where it was given, if that is known.
type ForcedOut struct{ At string }

func (r ForcedOut) String() string {
	return operatorAt(r.At) + " forced it out"
}

// Pruned is an order like ForcedOut.
type Pruned struct{ At string }

func (r Pruned) String() string {
	return operatorAt(r.At) + " pruned it"
}

func operatorAt(node string) string {
	if node == "" {
		return "an operator"
	}
	return "an operator at " + node
}
