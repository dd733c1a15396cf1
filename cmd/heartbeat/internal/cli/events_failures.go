package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

// reviewEvery is how often the agent is asked for its majority while failures are held. No event reports a change.
const reviewEvery = time.Second

// waits reports whether review has anything to do without a new event.
func (f *following) waits() bool {
	return f.failures != nil && (len(f.failures.Held) > 0 || f.failures.Suspended())
}

// review reports the held failures on which the node may act.
func (f *following) review(ctx context.Context, api *httpapi.Client) error {
	if f.failures == nil {
		return nil
	}
	for {
		due := f.dueFailures(ctx, api)
		f.reportHeld()
		if len(due) == 0 {
			return nil
		}
		for began := time.Now(); len(due) > 0 && time.Since(began) < reviewEvery; due = due[1:] { // then the answer is stale
			if err := f.pass(ctx, due[0]); err != nil {
				return err
			}
			f.failures.Done(due[0])
			f.save()
		}
	}
}

// dueFailures asks the agent. It returns nothing if that is away, which the stream notices too.
func (f *following) dueFailures(ctx context.Context, api *httpapi.Client) []httpapi.Event {
	f.loop.Renew(requestTime)
	info, err := api.Info(ctx)
	if err != nil {
		return nil
	}
	now := info.Started.Add(time.Duration(info.UptimeMS * float64(time.Millisecond)))
	if !f.observe(ctx, api, info, now, false) || !f.failures.AnyDue(now) {
		return nil
	}
	// The view lags a partition: the smaller side can declare one member failed before it misses the others.
	if !f.observe(ctx, api, info, now, !f.failures.WithoutMajority) {
		return nil
	}
	view, err := api.Members(ctx, httpapi.Filter{Name: f.opts.Name})
	if err != nil {
		return nil
	}
	return f.failures.Due(view, now)
}

// observe passes the agent's majority to f.failures, and reports whether the agent has answered.
func (f *following) observe(ctx context.Context, api *httpapi.Client, info *httpapi.Info, now time.Time, confirm bool) bool {
	m, err := api.Majority(ctx, confirm)
	if refused, ok := errors.AsType[*httpapi.APIError](err); ok && refused.Status == http.StatusNotFound {
		m, err = majorityOfOldAgent(info), nil
	}
	if err != nil {
		return false
	}
	f.failures.Observe(info.Condition, *m, now)
	switch suspended := f.failures.Suspended(); {
	case suspended && !f.holding && (f.failures.For > 0 || len(f.heldNames()) > 0):
		f.holding = true
		f.note("holding failure events: " + holdingCause(info, m))
	case !suspended && f.holding:
		f.holding = false
		f.note("the agent may act again: held failures are reported if they last")
	}
	return true
}

// majorityOfOldAgent serves a hook that restarts during an upgrade, before its agent of 0.13.0 does.
func majorityOfOldAgent(info *httpapi.Info) *httpapi.Majority {
	members := info.Members.Alive + info.Members.Suspect + info.Members.Failed
	m := &httpapi.Majority{Result: string(membership.Lost), Pair: members <= 2}
	if info.Majority {
		m.Result = string(membership.Won)
	}
	return m
}

func holdingCause(info *httpapi.Info, m *httpapi.Majority) string {
	if note := conditionNote(info, info.Name, info.Condition); note != "" {
		return note
	}
	if m.Result == string(membership.Pending) {
		return info.Name + " has no confirmed majority"
	}
	return info.Name + " has no majority: see `heartbeat status`"
}

// heldNames returns the members whose held failures pass the filters.
func (f *following) heldNames() (names []string) {
	if f.failures == nil {
		return nil
	}
	for name, held := range f.failures.Held {
		if f.matches(held.Event) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// reportHeld makes `heartbeat tasks` show the failures that wait for the majority.
func (f *following) reportHeld() {
	blocked := ""
	if held := f.heldNames(); len(held) > 0 && f.failures.Suspended() {
		blocked = fmt.Sprintf("holding the failure of %.200s until this node has a majority", clean(listed(held)))
	}
	if blocked != f.report.Blocked {
		f.report.Blocked = blocked
		f.task.send(f.report)
		f.save()
	}
}

// adoptMissed follows a gap in the stream, and takes the failures in it from the view.
func (f *following) adoptMissed(ctx context.Context, api *httpapi.Client) {
	if f.failures == nil {
		return
	}
	if view, err := api.Members(ctx, httpapi.Filter{Name: f.opts.Name}); err == nil { // or else the stream breaks again
		f.failures.Adopt(view, f.position.At)
	}
}
