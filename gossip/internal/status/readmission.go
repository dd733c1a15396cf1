package status

import (
	"fmt"
	"slices"
)

const (
	// notReadmittedMessage is that of the problem partitioned at a node which may well reach most members.
	notReadmittedMessage = "no majority at $nodes since a stop, because the missing members may have kept running " +
		"as the cluster; session releases and events --failed-for are on hold"
	// missingCommand also lists the missing members that are not in the view.
	missingCommand = "heartbeat force-leave --state failed --dry-run"
	// maxNamed is how many names still make a readable command.
	maxNamed = 20
)

// ReadmissionHeadline names the members that the surveying node waits for after a stop, or returns "". Only an operator
// can know whether they are gone for good.
func (s *Survey) ReadmissionHeadline() string {
	var missing []string
	pending := false
	for _, f := range s.unfolded {
		switch f.Code {
		case "readmission_pending":
			pending = pending || slices.Contains(f.Nodes, s.self)
		case "member_failed", "member_missing":
			missing = append(missing, f.Subject)
		}
	}
	if !pending || missing == nil {
		return ""
	}
	slices.Sort(missing)
	missing = slices.Compact(missing)
	command := "heartbeat force-leave" // without a majority, it accepts only names
	for _, name := range missing {
		command += " " + shellWord(name)
	}
	if len(missing) > maxNamed {
		command = "heartbeat force-leave $(" + missingCommand + ")"
	}
	return fmt.Sprintf("waiting since a stop for %s, which may still be running; "+
		"only if known to be gone for good, run: %s", someOf(missing), command)
}
