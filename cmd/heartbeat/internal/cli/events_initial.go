package cli

import (
	"context"

	"heartbeat/cmd/heartbeat/internal/runners/eventhook"
	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

// kindOfState is the kind of event that leads to a state.
var kindOfState = map[string]membership.ChangeKind{
	"alive": membership.ChangeJoined, "suspect": membership.ChangeSuspected,
	"failed": membership.ChangeFailed, "left": membership.ChangeLeft,
}

// tellInitial reports each member as the event that led to its state, so that a hook needs no second code path.
// Failures wait like any others.
func (f *following) tellInitial(ctx context.Context, api *httpapi.Client, view *httpapi.Members) error {
	for _, m := range view.Members {
		kind, known := kindOfState[m.State]
		if !known {
			continue
		}
		ev := httpapi.Event{
			ID: view.EventID, Kind: kind.String(), At: m.Since, Member: &m, Condition: view.Condition,
			Reason: "its state when watching began", Fields: map[string]string{"initial": "true"},
		}
		var err error
		switch {
		case kind != membership.ChangeFailed, f.failures == nil:
			err = f.pass(ctx, ev)
		case f.failures.For == 0, view.At.Sub(m.Since) >= f.failures.For: // a younger one has been adopted
			f.failures.Hold(eventhook.Failure{Event: ev, Ripe: true})
			err = f.review(ctx, api)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
