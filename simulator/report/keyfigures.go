package report

import (
	"slices"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

// keyFigure is one line of a sweep's chart.
type keyFigure struct {
	long, unit string
	// value is false when the runs have none.
	value func(result.Arm) (n oracle.Number, ok bool)
}

var keyFigures = []keyFigure{
	{"verdicts on running nodes per run", "", func(a result.Arm) (oracle.Number, bool) {
		n, runs := runningVerdicts(a.Result), a.Result.Summary.Runs-a.Result.Summary.BrokenOff
		if a.Extra != nil {
			n += runningVerdicts(a.Extra)
		}
		return oracle.Number(n) / oracle.Number(max(1, runs)), runs > 0
	}},
	{"time to detect a killed process", " s", timeFigure("process_detection")},
	{"time to detect a dead host", " s", timeFigure("host_detection")},
	{"packets per node and second", "", func(a result.Arm) (oracle.Number, bool) {
		l, ok := levelOf(&a.Result.Summary, "packets_out")
		return l.Median.Value, ok
	}},
}

func timeFigure(name string) func(result.Arm) (oracle.Number, bool) {
	return func(a result.Arm) (oracle.Number, bool) {
		t, _ := timeOf(&a.Result.Summary, name)
		if t.Values == 0 && a.Extra != nil {
			t, _ = timeOf(&a.Extra.Summary, name)
		}
		return t.P50.Value, t.Values > 0
	}
}

// varying returns the figures that differ by more than a fifth between the arms.
func varying(arms []result.Arm) (figures []keyFigure) {
	for _, k := range keyFigures {
		var values []oracle.Number
		for _, arm := range arms {
			if n, ok := k.value(arm); ok {
				values = append(values, n)
			}
		}
		if len(values) > 1 && slices.Max(values) > 1.2*slices.Min(values) {
			figures = append(figures, k)
		}
	}
	return figures
}
