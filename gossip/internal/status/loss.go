package status

import (
	"strconv"

	"heartbeat/gossip/internal/component"
)

var _ = component.DeclareProblems(map[string]component.ProblemType{
	"packet_loss": {Severity: component.Advice,
		Message: "packet loss: $percent% of the recent probes from $nodes were lost",
		Command: "heartbeat doctor", RunOn: "$node"},
})

// Less loss than this in the whole cluster is normal, or chance. One member has too few probes to tell.
const leastLossPercent, leastLost = 2, 10

// packetLoss finds loss that is too light to make any link faulty, and names the members with at least the mean.
func packetLoss(self string, own Facts, reports map[string]*message) []Finding {
	type count struct{ lost, probes int }
	all := count{own.Lost, own.Probes}
	members := map[string]count{self: all}
	for member, report := range reports {
		c := count{int(min(report.Lost, report.Probes)), int(report.Probes)}
		members[member], all = c, count{all.lost + c.lost, all.probes + c.probes}
	}
	if all.lost < leastLost || 100*all.lost < leastLossPercent*all.probes {
		return nil
	}
	var names []string
	var worst count
	for member, c := range members {
		if c.lost > 0 && c.lost*all.probes >= all.lost*c.probes {
			names, worst = append(names, member), count{worst.lost + c.lost, worst.probes + c.probes}
		}
	}
	args := map[string]string{"percent": strconv.Itoa(100 * worst.lost / worst.probes)}
	return []Finding{classify(component.Problem{Code: "packet_loss", Args: args}, names...)}
}
