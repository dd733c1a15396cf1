package lead

import (
	"maps"
	"slices"
	"time"
)

// A run whose ID is not a time must not be repeated after later runs have displaced it from Record.Past. No bounded
// table can list all IDs, but most jobs number their runs: 2026-03-01, build-118. So an ID is split into its digits and
// its pattern, and when the table is full, the oldest IDs of one pattern become a range. An ID in a range is refused,
// even if it never ran. If no IDs are left to merge, new patterns are refused.
//
// As in schedule.go, the Raft leader decides before it proposes a write, so voters of all releases apply the same log.

const (
	// MaxRunRanges bounds the ranges of all leads together, which take up to 34 bytes each.
	MaxRunRanges = 512
	// ownPatterns are granted to each lead beyond that, so that one job with random IDs stops no other.
	ownPatterns = 2
	// maxDigits fit into a uint64. Further ones are part of the pattern.
	maxDigits = 19
	// sameRunWithin is how long after a run's start an invocation with its ID can come from another host that is late.
	sameRunWithin = 24 * time.Hour
)

// RunRange is the IDs of one pattern whose digits, read as one number, are between Low and High.
type RunRange struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct   bool   `codec:",toarray"`
	Pattern   uint64 // the hash of the ID with zeros for its digits
	Low, High uint64
	State     RunState // of the run, if the range has only one
	Started   int64    // of that run, in Unix seconds; 0 if a release up to 0.13.0 has stored the range
}

// rangeOf returns the range that has only this ID. It reports false for an ID that is empty or a time.
func rangeOf(id string) (r RunRange, named bool) {
	if _, scheduled := scheduledAt(id); scheduled || id == "" {
		return RunRange{}, false
	}
	pattern, digits := []byte(id), 0
	for i, c := range pattern {
		if c >= '0' && c <= '9' && digits < maxDigits {
			r.Low = 10*r.Low + uint64(c-'0')
			pattern[i] = '0'
			digits++
		}
	}
	r.Pattern = hashName(string(pattern))
	r.High = r.Low
	return r, true
}

// withRun returns the ranges after a run has ended.
func withRun(ranges []RunRange, run Run) []RunRange {
	r, named := rangeOf(run.ID)
	if !named {
		return ranges
	}
	r.State = run.State
	r.Started = run.Started / 1000
	return append(slices.Clone(ranges), r)
}

// repeated returns the refusal of a write that would start a named run again, or one that could not be remembered.
// Otherwise it returns nil.
func (t *Table) repeated(c Claim) *Result {
	id, record := c.Write.Run.ID, t.Records[c.Lead]
	asked, named := rangeOf(id)
	if c.Write.Op != StartRun || !named {
		return nil
	}
	if run, covered := t.covering(c, record.Run); covered {
		started, latest := record.startOf(id)
		if run.State == Succeeded && recurs(c, latest) {
			return &Result{Number: c.Number, Outcome: Covered, TooOld: true, Run: Run{ID: id, State: Succeeded, Started: started}}
		}
		return nil
	}
	for _, r := range record.Named {
		switch {
		case r.Pattern != asked.Pattern || asked.Low < r.Low || asked.Low > r.High:
		case r.Low == r.High: // no host is so late that all of Record.Past has run meanwhile
			run := Run{ID: id, State: r.State, Started: r.Started * 1000}
			return &Result{Number: c.Number, Outcome: Covered, TooOld: r.State == Succeeded, Run: run}
		default:
			return &Result{Number: c.Number, Outcome: Covered, TooOld: true, Run: Run{ID: id, State: Interrupted}}
		}
	}
	own := patterns(withRun(record.Named, record.Run))
	if own[asked.Pattern] || len(own) < ownPatterns {
		return nil
	}
	all := 0
	for _, r := range t.Records {
		all += len(patterns(r.Named))
	}
	if all < MaxRunRanges {
		return nil
	}
	return &Result{Number: c.Number, Outcome: NoRoom, Run: Run{ID: id}}
}

// recurs reports whether an invocation is too late to belong to the run with its ID. It is then a new run under an old
// ID, such as monday, and must fail: to report the old success would skip the job silently.
func recurs(c Claim, started int64) bool {
	invoked := c.Wall - c.Write.Age.Milliseconds()
	return invoked-started > max(sameRunWithin, c.Write.Run.Keep).Milliseconds()
}

// startOf returns when a remembered run started, in Unix milliseconds. If that was not stored, started is 0, and latest
// is the start of a later run.
func (r Record) startOf(id string) (started, latest int64) {
	latest = r.Run.Started
	if id == r.Run.ID {
		return latest, latest
	}
	asked, _ := rangeOf(id)
	for _, named := range slices.Backward(r.Named) {
		if named.Started != 0 {
			latest = named.Started * 1000
		}
		if named.Pattern == asked.Pattern && named.Low == asked.Low && named.High == asked.High {
			return named.Started * 1000, latest
		}
	}
	return 0, r.Run.Started // it was merged into a range
}

func patterns(ranges []RunRange) map[uint64]bool {
	set := map[uint64]bool{}
	for _, r := range ranges {
		set[r.Pattern] = true
	}
	return set
}

// mergeRanges keeps the table within MaxRunRanges after one was added, at the cost of the lead that can spare most.
func (t *Table) mergeRanges() {
	total, most, chosen := 0, 0, ""
	for _, lead := range slices.Sorted(maps.Keys(t.Records)) {
		ranges := t.Records[lead].Named
		total += len(ranges)
		if spare := len(ranges) - len(patterns(ranges)); spare > most {
			most, chosen = spare, lead
		}
	}
	if total <= MaxRunRanges || most == 0 {
		return
	}
	record := t.Records[chosen]
	first := map[uint64]int{}
	for i, r := range record.Named {
		oldest, found := first[r.Pattern]
		if !found {
			first[r.Pattern] = i
			continue
		}
		record.Named = slices.Delete(slices.Clone(record.Named), i, i+1)
		merged := &record.Named[oldest]
		merged.Low = min(merged.Low, r.Low)
		merged.High = max(merged.High, r.High)
		t.Records[chosen] = record
		return
	}
}
