package gossip

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/cause"
	"heartbeat/membership"
)

// logChanges writes changes to the log, in a goroutine of its own and without a
// lock: the writer may be slow, and may ask the node. It ends with the events.
func (n *Node) logChanges() {
	for w := n.watch(1).Include(EventAll); ; {
		ev, err := w.Next(context.Background())
		switch {
		case err != nil:
			return
		case ev.Lost > 0:
			n.cfg.Logger.Warn().Uint64("lost", ev.Lost).Msg("the log cannot keep up; some changes were not logged")
		case ev.Detail != nil:
			line := n.cfg.Logger.Info().Str("event", ev.Detail.Kind).Str("member", ev.Detail.Node)
			for _, key := range slices.Sorted(maps.Keys(ev.Detail.Fields)) {
				line.Str(key, ev.Detail.Fields[key])
			}
			line.Msg(ev.Detail.Message)
		case ev.Service != nil:
			n.logService(*ev.Service)
		case ev.Announcement != nil:
			n.cfg.Logger.Info().Str("event", "announcement").Str("member", ev.Announcement.Node).Str("key", ev.Announcement.Key).Msg(ev.Announcement.Text)
		default:
			n.logChange(ev.Change)
		}
	}
}

func (n *Node) logChange(c membership.Change) {
	var ev *zerolog.Event
	switch c.Kind {
	case membership.ChangeFailed, membership.ChangeConflict, membership.ChangeMerged:
		ev = n.cfg.Logger.Warn()
	case membership.ChangeCondition:
		ev = n.cfg.Logger.WithLevel(conditionLevel(c.Condition))
	case membership.ChangeSuspected, membership.ChangeRefuted, membership.ChangeUpdated:
		ev = n.cfg.Logger.Debug()
	default:
		ev = n.cfg.Logger.Info()
	}
	if ev == nil {
		return
	}
	ev = ev.Str("event", c.Kind.String())
	if c.Kind == membership.ChangeCondition {
		ev.Stringer("condition", c.Condition).Msg(conditionText(c))
		return
	}
	if len(c.By) > 0 {
		ev = ev.Strs("by", c.By)
	}
	ev.Str("member", c.Member.Name).Stringer("addr", c.Member.Addr).Msg(n.changeText(c))
}

func conditionLevel(now membership.Condition) zerolog.Level {
	if now == membership.Connected {
		return zerolog.InfoLevel
	}
	return zerolog.WarnLevel
}

func conditionText(c membership.Change) string {
	switch c.Condition {
	case membership.Connected:
		return "this node is connected again: " + c.Reason
	case membership.Minority:
		return "this node is in a minority: " + c.Reason
	case membership.Isolated:
		return "this node is isolated: " + c.Reason
	}
	return c.Reason
}

// changeText names the member, because many log viewers show only the message.
func (n *Node) changeText(c membership.Change) string {
	kind := c.Kind.String()
	evidence := cause.Evidence(c.CauseArgs["evidence"])
	if evidence.Conclusion() != "" || c.Cause == "quorum" {
		return c.Member.Name + " failed: " + evidence.Sentence()
	}
	if c.Cause == "suspicion_timeout" { // its arguments tell neither a refusal nor a missing majority
		if known := n.detector.FailureEvidence(c.Member.Name); known == cause.Refused || known == cause.CutOff {
			return c.Member.Name + " failed: " + known.Sentence()
		}
	}
	if c.Cause == "mass_failure" {
		return c.Member.Name + " failed: " + cause.MassFailure.Sentence()
	}
	if rest, ok := strings.CutPrefix(c.Reason, "it "+kind+" "); ok {
		return c.Member.Name + " " + kind + " " + rest
	}
	if c.Kind == membership.ChangeJoined && c.Before == membership.Failed {
		if rest, ok := strings.CutPrefix(c.Reason, "it came back "); ok {
			return c.Member.Name + " came back " + rest
		}
		return c.Member.Name + " is alive again: " + c.Reason
	}
	return c.Member.Name + " " + kind + ": " + c.Reason
}
