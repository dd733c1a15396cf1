package incident

import (
	"fmt"
	"math"
	"slices"
	"time"

	"heartbeat/gossip/usertext/words"
)

// areOthers reports whether a group is best described as everybody else.
func (n *Namer) areOthers(group, opposite []string) bool {
	outside := slices.DeleteFunc(slices.Clone(group), func(name string) bool { return has(opposite, name) })
	isRest := len(group) > len(opposite) && len(outside)+len(opposite) == n.size
	return isRest || len(group) == n.size
}

// withLabels also orders the groups of an incident without a direction, so that every node words it alike.
func (n *Namer) withLabels(i Incident) Incident {
	i.FromLabel, i.ToLabel = Others, Others
	if !n.areOthers(i.From, i.To) {
		i.FromLabel = n.label(i.From)
	}
	if !n.areOthers(i.To, i.From) {
		i.ToLabel = n.label(i.To)
	}
	reversed := i.ToLabel == Others || words.Compare(i.FromLabel, i.ToLabel) > 0
	mayTurn := !i.Directed && i.FromLabel != Others
	if mayTurn && reversed {
		i.From, i.To, i.FromLabel, i.ToLabel = i.To, i.From, i.ToLabel, i.FromLabel
	}
	return i
}

// path words the links of an incident, as in "to zone=a (8 members)" or "between n1 and n2".
func (n *Namer) path(i Incident) string {
	everywhere := i.FromLabel == Others && i.ToLabel == Others
	switch {
	case everywhere && i.Measured < i.links(): // a sample can miss the one link between the last two healthy hosts
		return "on all tested links"
	case everywhere:
		return "between all members"
	case i.FromLabel == Others && i.Directed:
		return "to " + n.Describe(i.To)
	case i.FromLabel == Others:
		return "to and from " + n.Describe(i.To)
	case i.ToLabel == Others:
		return "from " + n.Describe(i.From)
	case i.Directed:
		return "from " + n.Describe(i.From) + " to " + n.describe(i.To, "")
	}
	return "between " + n.Describe(i.From) + " and " + n.describe(i.To, "")
}

func (n *Namer) describeLinks(i Incident) Incident {
	i = n.withLabels(i)
	switch i.Kind {
	case UDPBlocked:
		i.Message = "UDP " + n.path(i) + " is blocked; TCP works"
	case TCPBlocked:
		i.Message = "TCP " + n.path(i) + " is blocked; UDP works"
	case LargeLost:
		i.Message = "large packets " + n.path(i) + " are lost; small ones pass"
	case Slow:
		i.Message = fmt.Sprintf("round trips %s take about %v", n.path(i), i.RTT.Round(10*time.Millisecond))
	case Lossy:
		i.Message = n.describeLoss(i)
	default:
		i.Message = n.describeCut(i)
	}
	if links := i.links(); i.Measured < links {
		i.Message += fmt.Sprintf(" (%d of %d links measured)", i.Measured, links)
	}
	return i
}

func (i Incident) links() int {
	links := len(i.From) * len(i.To)
	for _, name := range i.From {
		if has(i.To, name) {
			links--
		}
	}
	return links
}

// describeLoss spreads the loss of round trips evenly over the two directions.
func (n *Namer) describeLoss(i Incident) string {
	percent := 5 * math.Round(20*(1-math.Sqrt(1-i.Loss)))
	oneGroup := i.FromLabel == Others && i.ToLabel != Others
	if oneGroup && len(n.parts(i.To)) == 1 {
		return fmt.Sprintf("%s loses about %.0f%% of its packets to and from the others", n.Describe(i.To), percent)
	}
	return fmt.Sprintf("about %.0f%% of the packets %s are lost", percent, n.path(i))
}

func (n *Namer) describeCut(i Incident) string {
	from, to := n.Describe(i.From), n.describe(i.To, "")
	text := from + " and " + to + " cannot reach each other"
	if i.Directed {
		text = "packets from " + from + " do not reach " + to
	} else if slices.Equal(i.From, i.To) {
		return from + " cannot reach each other"
	}
	switch {
	case len(i.Relays) == 1 || n.exact(i.Relays) != "":
		text += "; " + n.describe(i.Relays, "") + " reaches both"
	case len(i.Relays) > 1:
		text += "; " + n.describe(i.Relays, "") + " reach both"
	}
	return text
}
