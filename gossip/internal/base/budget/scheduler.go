package budget

import (
	"context"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/health"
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
	// smallCluster is the size up to which a node that is cut off sees a mass failure before it knows of its isolation.
	smallCluster = 16
)

// Scheduler limits everything that failure detection, healing and background diagnosis send beyond memberlist's own
// traffic (rule 13 of package membership). It is a leaky bucket that drains Rate packets per second, or FloorRate
// during congestion. It is safe for concurrent use, and takes only the lock of its health under its own.
type Scheduler struct {
	health   *health.Local
	interval time.Duration
	queues   [numClasses]chan struct{} // held by the first waiter of each class

	mu        sync.Mutex
	level     float64
	at        time.Time // of level
	members   int
	sockets   int
	sent      [numClasses]uint64
	postponed [numClasses]uint64
}

// NewScheduler returns the scheduler of a node. With a probe interval below a second, the rates are per interval.
func NewScheduler(probeInterval time.Duration, local *health.Local) *Scheduler {
	s := &Scheduler{health: local, interval: time.Second, at: time.Now()}
	if probeInterval > 0 {
		s.interval = probeInterval
	}
	for i := range s.queues {
		s.queues[i] = make(chan struct{}, 1)
	}
	return s
}

// SetMembers records the size of the cluster.
func (s *Scheduler) SetMembers(members int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.members = members
}

// drainLocked updates the level. It returns the weight of a packet, and by how much the level falls per second.
func (s *Scheduler) drainLocked() (weight, perSecond float64) {
	now, state := time.Now(), s.health.State()
	switch {
	case state.Level == health.Delayed:
		weight, perSecond = 2, Rate
	case state.Level == health.Busy && state.Unanswered:
		weight, perSecond = 1, FloorRate
	default: // a jump from the floor to the full rate would bring the congestion back
		weight = floorWeight - state.Recovery*(floorWeight-1)
		perSecond = weight * (FloorRate + state.Recovery*(Rate-FloorRate))
	}
	perSecond /= min(s.interval, time.Second).Seconds()
	s.level, s.at = max(0, s.level-perSecond*now.Sub(s.at).Seconds()), now
	return weight, perSecond
}

// take charges the packets and returns 0, or returns the least time until that is possible.
func (s *Scheduler) take(class Class, packets int) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	weight, perSecond := s.drainLocked()
	ceiling := ceilings[class]
	fullBurst := weight == 1 && class != Refutation
	mayBeBusy := s.members > smallCluster && s.health.State().Unanswered
	if fullBurst && mayBeBusy { // it would make the answers later still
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
	if s.health.Level() >= health.Congested && s.level+weight < ceilings[Refutation] {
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

// Stats is the state of a Scheduler.
type Stats struct {
	// Granted counts packets, including those that a probe reserved and did not need. Postponed counts requests that
	// had to wait or were refused. The keys are the priorities: refutation, probe, evidence, repair and diagnosis.
	Granted, Postponed map[string]uint64
	// Sockets is the number of connections that probes hold or are opening.
	Sockets int
	// Congested means that the budget is lowered, and MassFailure that many suspects are handled as one event.
	Congested, MassFailure bool
}

// Stats returns the state and the counters.
func (s *Scheduler) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.health.State()
	stats := Stats{
		Granted: make(map[string]uint64), Postponed: make(map[string]uint64),
		Sockets: s.sockets, Congested: state.Level >= health.Delayed, MassFailure: state.MassFailure,
	}
	for class, name := range classNames {
		stats.Granted[name], stats.Postponed[name] = s.sent[class], s.postponed[class]
	}
	return stats
}
