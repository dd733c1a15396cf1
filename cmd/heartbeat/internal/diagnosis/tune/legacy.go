package tune

import "strings"

// withCause derives the cause of an event that d3755a3 or an earlier release stored, in its own words.
func withCause(ev Event) Event {
	if ev.Cause != "" {
		return ev
	}
	has := func(text string) bool { return strings.Contains(ev.Reason, text) }
	ev.Args = map[string]string{}
	switch rest, passed := strings.CutPrefix(ev.Reason, "nobody has accused it for "); {
	case passed:
		ev.Cause = "probation_passed"
		ev.Args["duration"], _, _ = strings.Cut(rest, " ")
	case has("this node may be cut off"):
		ev.Cause = "cut_off"
	case has("but it answered only"):
		ev.Cause = "unreliable"
	case has(" and not refuted for "), has("memberlist declared it failed"):
		ev.Cause = "suspicion_timeout"
	}
	if has("its machine refuses packets for it") {
		ev.Args["evidence"] = "refused"
	} else if has("its host accepts connections, but the process does not reply") {
		ev.Args["evidence"] = "stalled"
	}
	return ev
}
