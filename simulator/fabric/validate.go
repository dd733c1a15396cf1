package fabric

import (
	"errors"
	"fmt"
	"math"
)

// Validate reports probabilities, delays and rates that are out of their bounds.
func (l Link) Validate() error {
	var errs []error
	for _, p := range []struct {
		name  string
		value float64
	}{{"loss", l.Loss}, {"duplicate", l.Duplicate}, {"reorder", l.Reorder}} {
		if math.IsNaN(p.value) || p.value < 0 || p.value > 1 {
			errs = append(errs, fmt.Errorf("%s %v is not a probability between 0 and 1", p.name, p.value))
		}
	}
	if l.Delay < 0 || l.Jitter < 0 {
		errs = append(errs, fmt.Errorf("delay %v and jitter %v must not be negative", l.Delay, l.Jitter))
	}
	if l.Rate < 0 {
		errs = append(errs, fmt.Errorf("rate %d must not be negative", l.Rate))
	}
	if l.Reorder > 0 && l.Delay == 0 {
		errs = append(errs, errors.New("reorder needs a delay to overtake"))
	}
	return errors.Join(errs...)
}
