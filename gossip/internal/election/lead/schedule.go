package lead

import (
	"slices"
	"time"
)

// A run whose ID is an RFC 3339 time is scheduled for that time. The Raft leader refuses to start it early, or when it
// may have been executed and forgotten. It decides before it proposes the write, so that voters of all releases apply
// the same log. If the record changes in between, the write is Outdated and is checked again.

const (
	// maxEarly spares a host whose clock is slightly ahead a second attempt.
	maxEarly = time.Second
	// maxOvertaken is how long a job's first runs may wait for the lead while later ones start.
	maxOvertaken = 5 * time.Minute
)

// scheduledAt returns the time of a scheduled run, in Unix seconds.
func scheduledAt(id string) (int64, bool) {
	t, err := time.Parse(time.RFC3339, id)
	return t.Unix(), err == nil
}

func isEarly(due, wall int64) bool { return due*1000 > wall+maxEarly.Milliseconds() }

// times returns the remembered scheduled times, sorted. It omits future ones, which were recorded under wrong clocks
// and would block every run until then.
func (r Record) times(wall int64) []int64 {
	times := slices.Clone(r.Times)
	if due, ok := scheduledAt(r.Run.ID); ok && r.Run.State != Canceled {
		times = append(times, due)
	}
	slices.Sort(times)
	return slices.DeleteFunc(slices.Compact(times), func(due int64) bool { return isEarly(due, wall) })
}

// untimely returns the refusal of a write that would start a scheduled run at the wrong time, or nil. The run
// must be due by the earlier time of day, and not too old by the later one, c.Wall.
func (t *Table) untimely(c Claim, earlier int64) *Result {
	id, record := c.Write.Run.ID, t.Records[c.Lead]
	due, scheduled := scheduledAt(id)
	if _, covered := t.covering(c, record.Run); c.Write.Op != StartRun || !scheduled || covered {
		return nil
	}
	if isEarly(due, earlier) {
		return &Result{Number: c.Number, Outcome: TooEarly}
	}
	times := record.times(c.Wall)
	if len(times) == 0 {
		return nil
	}
	oldest := times[0]
	if len(record.Past) < MaxPastRuns { // nothing was forgotten yet
		oldest -= int64(maxOvertaken.Seconds())
	} else if slices.Contains(record.Times, due) && id != record.Run.ID { // other IDs have displaced this one
		oldest = due + 1
	}
	if due < oldest {
		return &Result{Number: c.Number, Outcome: Covered, TooOld: true, Run: Run{ID: id, State: Interrupted}}
	}
	return nil
}

// reading is another voter's time of day, in Unix milliseconds, and when it arrived.
type reading struct {
	wall int64
	at   time.Duration
}

// HearClock notes the time of day that a member has sent.
func (v *Voter) HearClock(now time.Duration, from string, wall int64) {
	if wall > 0 && slices.ContainsFunc(v.table.Members, func(m Member) bool { return m.Name == from }) {
		v.clocks[from] = reading{wall, now}
	}
}

// timeOfDay returns the two middle values of the responding voters' clocks in Unix milliseconds, which are the same for
// an odd number. If they differ, either may be the wrong one, and trusting it could repeat a run.
func (v *Voter) timeOfDay(now time.Duration, own time.Time) (earlier, later int64) {
	all := []int64{own.UnixMilli()}
	for name, r := range v.clocks {
		if now-r.at > silence {
			delete(v.clocks, name)
			continue
		}
		all = append(all, r.wall+(now-r.at).Milliseconds())
	}
	slices.Sort(all)
	return all[(len(all)-1)/2], all[len(all)/2]
}
