package oracle

import "heartbeat/simulator/scenario"

// MeasureOf names what an expectation bounds, for the headline of a result that misses it.
func MeasureOf(e *scenario.Expectation) string {
	switch {
	case e.FalseAlarms != nil:
		return "false positives"
	case e.Justified != nil:
		return "justified verdicts"
	case e.BriefOutages != nil:
		return "verdicts in brief outages"
	case e.Detected != nil:
		return "detection time"
	case e.Joined != nil:
		return "join time"
	case e.Converged != nil:
		return "convergence time"
	case e.StateAtEnd != nil:
		return "final state"
	case e.ViewChanges != nil:
		return "state changes"
	case e.Suspicions != nil:
		return "suspicions"
	case e.Refutations != nil:
		return "refutations"
	case e.Load != nil:
		return "load"
	case e.BusiestSecond != nil:
		return "peak load"
	case e.Sockets != nil:
		return "open sockets"
	case e.FinalOverIdle != nil:
		return "final load"
	case e.NeedlessWithdrawals != nil:
		return "needless withdrawals"
	case e.Misrouted != nil:
		return "time with a bad instance listed"
	case e.Missing != nil:
		return "time with a good instance missing"
	case e.Holders != nil:
		return "simultaneous leaders"
	case e.Unheld != nil:
		return "time without a leader"
	case e.Released != nil:
		return "session release"
	case e.Growth != nil:
		return "resource growth"
	case e.NoVerdicts:
		return "verdicts"
	}
	return ""
}
