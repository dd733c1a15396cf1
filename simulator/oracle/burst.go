package oracle

import (
	"fmt"
	"time"

	"heartbeat/simulator/scenario"
)

// bursts follows the packets sent second by second, and the sockets.
type bursts struct {
	packets []float64 // of all nodes, by second
	busiest float64   // the most packets of one node in one second
	sockets int
}

// add spreads a sample evenly over the seconds that it covers.
func (b *bursts) add(s LoadSample) {
	packets, length := float64(s.UDP.PacketsOut+s.TCP.PacketsOut), (s.To - s.From).Seconds()
	b.busiest = max(b.busiest, packets/max(1, length))
	b.sockets = max(b.sockets, s.Sockets)
	for at := s.From.Truncate(time.Second); at < s.To; at += time.Second {
		second := int(at / time.Second)
		for len(b.packets) <= second {
			b.packets = append(b.packets, 0)
		}
		b.packets[second] += packets * (min(s.To, at+time.Second) - max(s.From, at)).Seconds() / length
	}
}

// perNode divides each second's packets by the most nodes that ran in it.
func (b *bursts) perNode(plan *scenario.Plan) []float64 {
	rates := make([]float64, len(b.packets))
	actions, stopped := plan.Actions, 0
	for second, packets := range b.packets {
		running := 1
		for at, end := time.Duration(second)*time.Second, time.Duration(second+1)*time.Second; at < end; {
			for ; len(actions) > 0 && actions[0].At <= at; actions = actions[1:] {
				switch actions[0].Verb {
				case scenario.Kill, scenario.Leave:
					stopped++
				case scenario.Start:
					stopped--
				}
			}
			running = max(running, len(plan.Nodes)-stopped)
			if len(actions) == 0 {
				break
			}
			at = actions[0].At
		}
		rates[second] = packets / float64(running)
	}
	return rates
}

// report sets the fields of l that depend on single seconds.
func (b *bursts) report(l *Load, plan *scenario.Plan) {
	rates := b.perNode(plan)
	mean := func(from, to time.Duration) Number {
		first, end := int(from/time.Second), int(to/time.Second)
		sum := 0.0
		for _, rate := range rates[min(first, len(rates)):min(end, len(rates))] {
			sum += rate
		}
		return Number(sum / float64(end-first))
	}
	for _, rate := range rates {
		l.BusiestSecond = max(l.BusiestSecond, Number(rate))
	}
	l.BusiestNodeSecond, l.Sockets = Number(b.busiest), b.sockets
	if len(plan.Actions) > 0 && plan.Actions[0].At >= scenario.RateWindow {
		l.IdlePackets = mean(0, plan.Actions[0].At)
	}
	if plan.End >= scenario.RateWindow {
		l.FinalPackets = mean(plan.End-scenario.RateWindow, plan.End)
	}
}

// finalOverIdle is the packet rate at the end of the run as a multiple of the idle rate.
func (l *Load) finalOverIdle() Number {
	if l.IdlePackets == 0 {
		return never
	}
	return l.FinalPackets / l.IdlePackets
}

// loadAtMost holds when a figure of the load is within a limit in every run. format describes the largest value.
func loadAtMost(runs []RunResult, limit float64, format string, figure func(*Load) Number) Outcome {
	var seeds []uint64
	var worst float64
	for i := range runs {
		r := &runs[i]
		if r.Load.Samples == 0 {
			return unmeasured(r)
		}
		value := float64(figure(&r.Load))
		worst = max(worst, value)
		if value > limit {
			seeds = append(seeds, r.Seed)
		}
	}
	text := fmt.Sprintf(format, worst) + ofRuns(len(seeds), len(runs))
	return Outcome{Holds: len(seeds) == 0, Text: text + ".", Measured: fmt.Sprintf("%.4g", worst), Seeds: seeds}
}

func unmeasured(r *RunResult) Outcome {
	return Outcome{Text: fmt.Sprintf("No load was measured in the run with seed %d.", r.Seed), Seeds: []uint64{r.Seed}}
}
