package reason

// Cause returns the code and arguments by which programs recognize a reason; see membership.Change.Cause. They are
// stored with events, so they never change. The code is empty for a reason that the kind of its event already implies.
func Cause(r Reason) (code string, args map[string]string) {
	switch r := r.(type) {
	case Verdict:
		return "quorum", map[string]string{"evidence": evidence(r.Refused, r.Stalled)}
	case MassVerdict:
		return "mass_failure", map[string]string{"evidence": evidence(false, r.Stalled)}
	case GivenUp:
		return "suspicion_timeout", map[string]string{"evidence": evidence(false, r.Stalled)}
	case Unheard:
		return "cut_off", nil
	case Unreliable:
		return "unreliable", nil
	case Remembered:
		return "record", nil
	case Plain:
		if r == NotReturned {
			return "record", nil
		}
	case Passed:
		return "probation_passed", map[string]string{"duration": r.Took.String()}
	}
	return "", nil
}

// Evidence returns what a reason shows about a member's failure or return; see membership.Entry.Evidence.
func Evidence(r Reason) string {
	switch r := r.(type) {
	case Verdict:
		return evidence(r.Refused, r.Stalled)
	case MassVerdict:
		if r.Stalled {
			return "stalled"
		}
		return "mass_failure" // a roll does not tell a refusal from silence
	case GivenUp:
		if r.Refused || r.Stalled {
			return evidence(r.Refused, r.Stalled)
		}
		if r.CutOff {
			return "cut_off"
		}
	case Unheard:
		return "cut_off"
	case Unreliable:
		return "unreliable"
	case Plain:
		switch r {
		case JoinedAsNewProcess, Restarted:
			return "new_process"
		case JoinedAsSameProcess:
			return "same_process"
		}
	}
	return ""
}

// Extension is the case that made a verdict's timeout longer than usual; see membership.Entry.Extension.
type Extension string

// The extensions.
const (
	EarlierSilence Extension = "earlier_silence"
	StillSending   Extension = "still_sending"
	Congestion     Extension = "congestion"
)

// ExtensionOf returns the extension of a failure, if it had one.
func ExtensionOf(r Reason) Extension {
	switch r := r.(type) {
	case Verdict:
		return r.Extension
	case MassVerdict:
		return r.Extension
	case GivenUp:
		return r.Extension
	}
	return ""
}

func evidence(refused, stalled bool) string {
	switch {
	case refused:
		return "refused"
	case stalled:
		return "stalled"
	}
	return "silent"
}
