package oracle

import (
	"math"
	"slices"
	"time"

	"heartbeat/simulator/scenario"
)

// Crash is one kill, and how it was noticed. It lasts until the node starts again or the run ends. Each node
// that could be expected to notice, because it ran, was not paused and was not cut off from the kill until it
// noticed (or until the end of the crash), counts once: in Times, Already or Undetected. So does a node that was cut
// off together with the victim.
type Crash struct {
	Node string `json:"node"`
	// Machine is true if the host died, and not only the process.
	Machine bool `json:"machine,omitempty"`
	// At and Until are the start and end times of the crash.
	At    Number `json:"at_s"`
	Until Number `json:"until_s"`
	// Times are the detection times, from the kill to each observer's verdict, in ascending order.
	Times []Number `json:"times_s"`
	// Unreachable are the times from the kill until each observer in Times or Undetected marked the node unreachable or
	// declared it failed, whichever came first, in ascending order. A null value means never.
	Unreachable []Number `json:"unreachable_s,omitempty"`
	// Undetected counts observers that reached no verdict and still listed the node at the end of the crash.
	Undetected int `json:"undetected"`
	// Already counts observers that reached no verdict and did not list the node at the end of the crash, because they
	// had it as failed or left before the kill. They contribute no detection time.
	Already int `json:"already"`
	// Excused counts the remaining nodes. They were stopped, paused or partitioned, and so were not expected to detect
	// the crash.
	Excused int `json:"excused"`
	// First is the time from the kill to the first verdict. Majority is the time until more than half of the observers
	// in Times and Undetected had reached a verdict, and Full the time until all of them had. Spread is Full minus
	// First. A null value means never.
	First    Number `json:"first_s"`
	Majority Number `json:"majority_s"`
	Full     Number `json:"full_s"`
	Spread   Number `json:"spread_s"`
}

// values returns all times, with infinity for those who never noticed.
func (c *Crash) values() []float64 {
	var out []float64
	for _, t := range c.Times {
		out = append(out, float64(t))
	}
	for range c.Undetected {
		out = append(out, math.Inf(1))
	}
	return out
}

func (c *Crash) unreachableValues() (out []float64) {
	for _, t := range c.Unreachable {
		out = append(out, float64(t))
	}
	return out
}

// witnessed says whether anybody was there to notice.
func (c *Crash) witnessed() bool { return len(c.Times)+c.Undetected > 0 }

// openCrash is a crash that goes on.
type openCrash struct {
	at      time.Duration
	place   int    // in the result
	decided []bool // observers that had their verdict
	beside  []bool // observers that were cut off before the kill, but had a path to the victim
	times   []time.Duration
	early   []Number // see Crash.Unreachable
}

// beside returns openCrash.beside for a node that is being killed.
func (j *Judge) beside(victim int) []bool {
	beside := make([]bool, len(j.nodes))
	for i := range beside {
		beside[i] = j.nodes[i].cut.on && j.net.now().path(i, victim)
	}
	return beside
}

// excused reports whether the subject has crashed, and the observer cannot be expected to notice in time.
func (j *Judge) excused(observer, subject int) bool {
	c, o := j.crashes[subject], &j.nodes[observer]
	switch {
	case c == nil:
		return false
	case c.beside[observer]:
		return o.idle.since(c.at)
	}
	return o.away.since(c.at)
}

// noticed notes a verdict about a node that has crashed.
func (j *Judge) noticed(observer, subject int) {
	c := j.crashes[subject]
	if c == nil || c.decided[observer] {
		return
	}
	c.decided[observer] = true
	if !j.excused(observer, subject) {
		c.times = append(c.times, j.now-c.at)
		c.early = append(c.early, j.unreachableAfter(c.at, observer, subject))
	}
}

// unreachableAfter returns how long after the kill the observer withdrew the subject, or never.
func (j *Judge) unreachableAfter(killed time.Duration, observer, subject int) Number {
	if at, ok := j.unreachable[j.pairOf(observer, subject)]; ok {
		return seconds(max(0, at-killed))
	}
	return never
}

// endCrash closes the crash of a node, if it has one.
func (j *Judge) endCrash(at time.Duration, subject int) {
	c := j.crashes[subject]
	if c == nil {
		return
	}
	slices.Sort(c.times)
	out := Crash{
		Node: scenario.NodeName(subject), Machine: j.result.Crashes[c.place].Machine,
		At: seconds(c.at), Until: seconds(at), Times: []Number{},
	}
	for _, t := range c.times {
		out.Times = append(out.Times, seconds(t))
	}
	for o := range j.nodes {
		switch {
		case o == subject || c.decided[o] || j.excused(o, subject):
		case j.views.get(o, subject).listed():
			out.Undetected++
			c.early = append(c.early, j.unreachableAfter(c.at, o, subject))
		default:
			out.Already++
		}
	}
	out.Excused = len(j.nodes) - 1 - len(c.times) - out.Undetected - out.Already
	slices.Sort(c.early)
	out.Unreachable = c.early
	values := out.values()
	out.First, out.Majority, out.Full, out.Spread = never, never, never, never
	if len(values) > 0 {
		out.First, out.Majority, out.Full = Number(values[0]), Number(values[len(values)/2]), Number(values[len(values)-1])
	}
	if !out.Full.Never() {
		out.Spread = seconds(c.times[len(c.times)-1] - c.times[0])
	}
	j.result.Crashes[c.place], j.crashes[subject] = out, nil
}
