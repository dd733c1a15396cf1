package health

import "time"

const (
	// flapTime is the time in which three changes are too many, and after which a
	// quiet check is trusted more.
	flapTime = 5 * time.Minute
	// maxDemand is how many passes in a row are asked for at most.
	maxDemand = 64
)

// flaps remembers how often a check has changed lately. Each change travels to every
// node of the cluster, and moves traffic.
type flaps struct {
	changes [3]time.Time // the latest ones, newest first
	doubled int          // how many times the demand was doubled
	quiet   time.Time    // since when nothing has changed, or the demand was halved last
}

func (f *flaps) add(at time.Time, worse bool) {
	f.calm(at)
	f.changes = [3]time.Time{at, f.changes[0], f.changes[1]}
	f.quiet = at
	if oldest := f.changes[2]; worse && !oldest.IsZero() && at.Sub(oldest) <= flapTime && 1<<f.doubled < maxDemand {
		f.doubled++
	}
}

func (f *flaps) calm(at time.Time) {
	for f.doubled > 0 && at.Sub(f.quiet) >= flapTime {
		f.doubled--
		f.quiet = f.quiet.Add(flapTime)
	}
}

// demand is how many good outcomes in a row it takes now where pass are enough for a
// steady check.
func (f *flaps) demand(at time.Time, pass int) int {
	f.calm(at)
	return max(pass, min(pass<<f.doubled, maxDemand))
}
