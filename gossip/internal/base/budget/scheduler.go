package budget

import (
	"context"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/wait"
)

// Class is the priority of a packet. A lower value goes first.
type Class uint8

// The classes.
const (
	Refutation Class = iota // this node's answer to an accusation
	Probe
	Evidence // and probes that no verdict waits for
	Repair   // healing, anti-entropy and many probes of services
	Diagnosis
	numClasses
)

var classNames = [numClasses]string{"refutation", "probe", "evidence", "repair", "diagnosis"}

// ceilings are the levels of the bucket below which each class may send. The steps between them are the reserves of the
// higher classes. Probes and evidence have room for a few kills at once, which take about 20 packets each.
var ceilings = [numClasses]float64{208, 192, 160, 64, 16}

const (
	// MaxGrant is the most that one request is charged, and so the most by which the level can exceed a ceiling.
	MaxGrant = 32
	// MaxSockets bounds the connections that probes hold or are opening.
	MaxSockets = 24
	// DialCost is the charge for a connection, in packets.
	DialCost = 3
	// FloorRate replaces Rate during congestion.
	FloorRate = 4
	// floorWeight divides the bursts during congestion.
	floorWeight = 5
	// floorIntervals is how long congestion outlasts its last sign.
	floorIntervals = 3
	// maxRelapses is how often that time doubles if congestion returns during the recovery.
	maxRelapses = 3
	// recoveryIntervals is how long the rate then takes to rise to Rate.
	recoveryIntervals = 20
	// chronicIntervals is how long the floor gets to end late answers.
	chronicIntervals = 15
	// trustIntervals is for how long a timely answer keeps the bucket draining at the full rate.
	trustIntervals = 2
	// smallCluster is the size up to which a node that is cut off sees a mass failure before its roll call has ended.
	smallCluster = 16
	// lateIntervals is the longest that a late answer counts as a sign.
	lateIntervals = 20
)

// Scheduler limits everything that failure detection, healing and background diagnosis send beyond memberlist's own
// traffic (rule 13 of package membership). It is a leaky bucket that drains Rate packets per second, or FloorRate
// during congestion. It is safe for concurrent use, and its lock is a leaf.
type Scheduler struct {
	interval time.Duration
	queues   [numClasses]chan struct{} // held by the first waiter of each class

	mu        sync.Mutex
	level     float64
	at        time.Time // of level
	congested time.Time // until then
	firm      time.Time // until then, timely answers do not end the congestion
	onset     time.Time // of the late answers, which have recurred since before the scheduler had recovered
	busy      time.Time // until then, there is a mass failure
	large     bool      // the cluster of that mass failure
	dropped   time.Time // when this node last dropped a packet
	answered  time.Time // the last timely answer
	pinged    time.Time // when the ping of the last answer was sent
	prompt    time.Time // the last answer that cannot have waited in a queue
	relapses  int       // since the scheduler was last at its full rate
	delays    delays
	sockets   int
	sent      [numClasses]uint64
	postponed [numClasses]uint64
}

// NewScheduler returns the scheduler of a node. With a probe interval below a second, the rates are per interval.
func NewScheduler(probeInterval, probeTimeout time.Duration) *Scheduler {
	s := &Scheduler{interval: time.Second, at: time.Now(), answered: time.Now()}
	s.delays = delays{timeout: probeTimeout, deviation: probeTimeout / 4}
	if probeInterval > 0 {
		s.interval = probeInterval
	}
	for i := range s.queues {
		s.queues[i] = make(chan struct{}, 1)
	}
	return s
}

// drainLocked updates the level. It returns the weight of a packet, and by how much the level falls per second.
func (s *Scheduler) drainLocked() (weight, perSecond float64) {
	now := time.Now()
	weight, perSecond = 1, Rate
	switch {
	case s.atFloorLocked(now):
		weight, perSecond = floorWeight, floorWeight*FloorRate
	case s.chronicLocked(now):
		weight = 2
	case s.unansweredLocked(now):
		perSecond = FloorRate
	case s.recoveringLocked(now): // a jump to the full rate would bring the congestion back
		recovered := float64(now.Sub(s.congested)) / float64(recoveryIntervals*s.interval)
		weight = floorWeight - recovered*(floorWeight-1)
		perSecond = weight * (FloorRate + recovered*(Rate-FloorRate))
	}
	perSecond /= min(s.interval, time.Second).Seconds()
	s.level, s.at = max(0, s.level-perSecond*now.Sub(s.at).Seconds()), now
	return weight, perSecond
}

// unansweredLocked reports whether this node may be too busy to read its answers in a mass failure. If not even a late
// one comes for long, it is cut off instead.
func (s *Scheduler) unansweredLocked(now time.Time) bool {
	cutOff := now.Sub(later(s.answered, s.pinged)) > chronicIntervals*s.interval
	return now.Before(s.busy) && now.Sub(s.answered) > trustIntervals*s.interval && !cutOff
}

// chronicLocked reports whether answers stay late although the floor has lasted a while, with no other sign of
// congestion. This node's traffic is then not the cause, so it may use half of its budget for verdicts.
func (s *Scheduler) chronicLocked(now time.Time) bool {
	span := chronicIntervals * s.interval
	quiet := now.Sub(later(s.onset, s.firm)) >= span && now.Sub(s.prompt) >= span
	return quiet && now.Sub(s.pinged) < span && s.recoveringLocked(now) && s.congested.Sub(s.onset) >= span
}

func (s *Scheduler) atFloorLocked(now time.Time) bool {
	return now.Before(s.congested) && !s.chronicLocked(now)
}

func (s *Scheduler) recoveringLocked(now time.Time) bool {
	return now.Before(s.congested.Add(recoveryIntervals * s.interval))
}

// take charges the packets and returns 0, or returns the least time until that is possible.
func (s *Scheduler) take(class Class, packets int) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	weight, perSecond := s.drainLocked()
	ceiling := ceilings[class]
	fullBurst := weight == 1 && class != Refutation
	if fullBurst && s.large && s.unansweredLocked(s.at) { // it would make the answers later still
		ceiling = max(ceiling/4, ceilings[Diagnosis])
	}
	if over := s.level - ceiling; over >= 0 {
		return time.Duration((over + 1) / perSecond * float64(time.Second))
	}
	s.level += weight * float64(min(packets, MaxGrant))
	s.sent[class] += uint64(packets)
	return 0
}

func (s *Scheduler) postpone(class Class) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.postponed[class]++
}

// Try reports whether that many packets may be sent now, and charges them if so. It does not block.
func (s *Scheduler) Try(class Class, packets int) bool {
	if s.take(class, packets) > 0 {
		s.postpone(class)
		return false
	}
	return true
}

// Wait charges the packets when it is their turn, and returns false if ctx ends first.
func (s *Scheduler) Wait(ctx context.Context, class Class, packets int) bool {
	select {
	case s.queues[class] <- struct{}{}:
		defer func() { <-s.queues[class] }()
	case <-ctx.Done():
		return false
	}
	pause := s.take(class, packets)
	if pause > 0 {
		s.postpone(class)
	}
	for pause > 0 && wait.For(ctx, min(pause, s.interval)) {
		pause = s.take(class, packets)
	}
	return pause == 0
}

// Charge adds packets to a request that was granted. Later requests wait for them.
func (s *Scheduler) Charge(class Class, packets int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	weight, _ := s.drainLocked()
	s.level += weight * float64(packets)
	s.sent[class] += uint64(packets)
}

// ChargeAck counts the answer to one of the node's own pings during congestion. Pings of running members then get half
// the rate, while those of dead ones, which cost no other node anything, get all of it. Refutations keep their reserve.
func (s *Scheduler) ChargeAck() {
	s.mu.Lock()
	defer s.mu.Unlock()
	weight, _ := s.drainLocked()
	if s.atFloorLocked(s.at) && s.level+weight < ceilings[Refutation] {
		s.level += weight
	}
}

// Refund returns packets that were charged and not sent.
func (s *Scheduler) Refund(packets int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	weight, _ := s.drainLocked()
	s.level = max(0, s.level-weight*float64(packets))
}

// OpenSocket reports whether a connection may be opened. If so, the caller must call CloseSocket. Classes below Probe
// leave it half of the sockets.
func (s *Scheduler) OpenSocket(class Class) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sockets >= MaxSockets || class > Probe && s.sockets >= MaxSockets/2 {
		s.postponed[class]++
		return false
	}
	s.sockets++
	return true
}

// CloseSocket ends a successful OpenSocket.
func (s *Scheduler) CloseSocket() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sockets--
}

// NoteCongestion records a sign of congestion that lasts until that time.
func (s *Scheduler) NoteCongestion(until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drainLocked()
	s.firm = later(s.firm, until.Add(floorIntervals*s.interval))
	s.congested = later(s.congested, s.firm)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// NoteAnswer records the round trip of a direct ping.
func (s *Scheduler) NoteAnswer(peer string, rtt time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drainLocked()
	now, peers := time.Now(), latePeers
	if s.recoveringLocked(now) || now.Before(s.busy) { // congestion is likely, and every second counts
		peers--
	}
	s.pinged = now.Add(-rtt)
	soon := now.Add(floorIntervals * s.interval << s.relapses)
	if rtt < s.delays.timeout/5 {
		s.prompt = now
	}
	switch timely := s.delays.note(peer, rtt); {
	case timely:
		s.answered = now
		if s.congested.After(soon) {
			s.congested = later(soon, s.firm)
		}
	case len(s.delays.late) >= peers: // memberlist slows its probes down, so the next answer may be far off
		switch {
		case !s.recoveringLocked(now):
			s.onset, s.relapses = now, 0
		case now.After(s.congested) && s.prompt.After(s.onset): // the floor has helped, but ended too soon
			s.onset, s.relapses = now, min(s.relapses+1, maxRelapses)
		}
		s.congested = later(s.congested, now.Add(lateIntervals*s.interval))
	}
}

// NoteTimer records how late a timer has fired. During a mass failure few pings are answered, so this is the first sign
// that the node is short of CPU.
func (s *Scheduler) NoteTimer(late time.Duration) {
	now := time.Now()
	s.mu.Lock()
	starved := late > s.delays.timeout/4 && now.Before(s.busy)
	if starved {
		s.delays.peak = max(s.delays.peak, 2*late) // a round trip waits at both ends
	}
	s.mu.Unlock()
	if starved {
		s.NoteCongestion(now)
	}
}

// AnsweredSince reports whether the latest answer was to a ping from after that time. This node has then read the
// answers to its earlier pings too.
func (s *Scheduler) AnsweredSince(since time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pinged.After(since)
}

// NoteDrop records that this node dropped a packet because one of its queues was full.
func (s *Scheduler) NoteDrop() {
	now := time.Now()
	s.NoteCongestion(now)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropped = now
}

// NoteMassFailure records that many of the members are suspect until that time.
func (s *Scheduler) NoteMassFailure(until time.Time, members int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy, s.large = until, members > smallCluster
}

// DroppedSince reports whether this node has dropped a packet at or after that time.
func (s *Scheduler) DroppedSince(since time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.dropped.Before(since)
}

// AtFloor reports whether the rate is FloorRate because of congestion.
func (s *Scheduler) AtFloor() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.atFloorLocked(time.Now())
}

// Lateness returns about the longest recent round trip during congestion, and otherwise 0.
func (s *Scheduler) Lateness() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !time.Now().Before(s.congested) {
		return 0
	}
	return s.delays.peak
}

// Backlogged reports whether the rate is at its floor, and answers take several probe timeouts.
func (s *Scheduler) Backlogged() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.atFloorLocked(time.Now()) && s.delays.peak > 3*s.delays.timeout
}

// Congested reports whether there has just been a sign of congestion.
func (s *Scheduler) Congested() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.congested)
}

// Calm reports whether there is neither congestion nor a mass failure. Work that can wait runs only then.
func (s *Scheduler) Calm() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	return !now.Before(s.congested) && !now.Before(s.busy)
}

// Recovered reports whether the scheduler is calm and back at its full rate.
func (s *Scheduler) Recovered() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	return !s.recoveringLocked(now) && !now.Before(s.busy)
}

// Stats is the state of a Scheduler. The maps have the names of all classes.
type Stats struct {
	Granted, Postponed     map[string]uint64
	Sockets                int
	Congested, MassFailure bool
}

// Stats returns the state and the counters.
func (s *Scheduler) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	stats := Stats{
		Granted: make(map[string]uint64), Postponed: make(map[string]uint64),
		Sockets: s.sockets, Congested: now.Before(s.congested), MassFailure: now.Before(s.busy),
	}
	for class, name := range classNames {
		stats.Granted[name], stats.Postponed[name] = s.sent[class], s.postponed[class]
	}
	return stats
}
