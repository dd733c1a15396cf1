package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"heartbeat/gossip/usertext/words"
)

const (
	// notReadmittedMessage is that of the problem partitioned at a node which may well reach most members.
	notReadmittedMessage = "no majority at $nodes since a stop, because the missing members may have kept running " +
		"as the cluster; session releases and hooks for failures are on hold"
	// outvotedMessage is that of the problem partitioned at a node which is no minority, as in a tie.
	outvotedMessage = "no majority at $nodes, because the missing members take precedence if they still run; " +
		"session releases, hooks for failures and the admission of new members are on hold"
	// missingCommand also lists the missing members that are not in the view.
	missingCommand = "heartbeat force-leave --state failed --dry-run"
)

// MajorityHeadline names the members that the surveying node waits for while it lacks a majority or its readmission, and
// the command that ends the wait. Only an operator can know whether they are gone for good. It returns "" otherwise.
func (s *Survey) MajorityHeadline() string {
	var missing []string
	waiting := ""
	for _, f := range s.unfolded {
		own := slices.Contains(f.Nodes, s.self)
		switch {
		case f.Code == "readmission_pending" && own:
			waiting = "waiting since a stop for"
		case f.Code == "partitioned" && own:
			waiting = cmp.Or(waiting, "no majority without")
		case f.Code == "member_failed", f.Code == "member_missing":
			missing = append(missing, f.Subject)
		}
	}
	if waiting == "" || missing == nil {
		return ""
	}
	slices.SortFunc(missing, words.Compare)
	missing = slices.Compact(missing)
	return fmt.Sprintf("%s %s, which may still be running; only if known to be gone for good, run: %s",
		waiting, someOf(missing), ForceLeaveCommand(missing))
}

// ForceLeaveCommand lists names, because a node without a majority accepts no selection.
func ForceLeaveCommand(names []string) string {
	const maxNamed = 20 // that still make a readable command
	if len(names) > maxNamed {
		return "heartbeat force-leave $(" + missingCommand + ")"
	}
	command := []string{"heartbeat", "force-leave"}
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "-") }) {
		command = append(command, "--")
	}
	for _, name := range names {
		command = append(command, strings.TrimPrefix(shellWord(name), "-- "))
	}
	return strings.Join(command, " ")
}
