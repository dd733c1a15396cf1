package cli

import (
	"context"

	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

// kindOfState is the kind of event that leads to a state.
var kindOfState = map[string]membership.ChangeKind{
	"alive": membership.ChangeJoined, "suspect": membership.ChangeSuspected,
	"failed": membership.ChangeFailed, "left": membership.ChangeLeft,
}

// tellInitial reports each member as the event that led to its state, so that a hook needs no second code path.
// Failures younger than --failed-for are left to f.lasting.
func (f *following) tellInitial(ctx context.Context, view *httpapi.Members) error {
	for _, m := range view.Members {
		kind, known := kindOfState[m.State]
		tooEarly := view.At.Sub(m.Since) < f.failedFor || view.Condition != membership.Connected.String()
		if !known || kind == membership.ChangeFailed && f.failedFor > 0 && tooEarly {
			continue
		}
		ev := httpapi.Event{
			ID: view.EventID, Kind: kind.String(), At: m.Since, Member: &m, Condition: view.Condition,
			Reason: "its state when watching began", Fields: map[string]string{"initial": "true"},
		}
		if err := f.pass(ctx, ev); err != nil {
			return err
		}
	}
	return nil
}
