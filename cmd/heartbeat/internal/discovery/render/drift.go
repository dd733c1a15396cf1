package render

import "time"

const (
	// promptRepairs is how many changes in a row are undone at once.
	promptRepairs = 2
	firstDelay    = 30 * time.Second
	maxDelay      = 15 * time.Minute
	// intactFor is how long a file must keep its content until earlier changes no longer count.
	intactFor = 30 * time.Second
)

// Drift decides when to undo another program's changes to a file. If the reload command itself saves the file, each
// repair causes the next change, so repairs back off. The zero value is ready.
type Drift struct {
	repairs  int
	delay    time.Duration
	repaired time.Time
	intact   time.Time // since when the file has been seen unchanged; zero if it is changed
}

// Observe takes whether the file is changed, and reports whether to repair it now.
func (d *Drift) Observe(changed bool, now time.Time) (repair bool) {
	if !changed {
		if d.intact.IsZero() {
			d.intact = now
		} else if now.Sub(d.intact) >= intactFor {
			*d = Drift{}
		}
		return false
	}
	d.intact = time.Time{}
	if d.repairs >= promptRepairs {
		d.delay = max(d.delay, firstDelay)
	}
	if now.Sub(d.repaired) < d.delay {
		return false
	}
	d.repairs, d.repaired, d.delay = d.repairs+1, now, min(2*d.delay, maxDelay)
	return true
}

// Recent reports whether earlier changes still count. Until they do not, Observe must also see the unchanged file.
func (d *Drift) Recent() bool { return d.repairs > 0 }

// Persistent reports whether repairs are being delayed.
func (d *Drift) Persistent() bool { return d.delay > 0 }
