package fabric

import "time"

// The CPU time that an agent spends on its traffic, on one whole core. `go run ./scripts/overload -calibrate` measures
// these costs on a real agent.
const (
	packetSendCost    = 25 * time.Microsecond // also per TCP segment with data
	packetReceiveCost = 29 * time.Microsecond
	byteSendCost      = 295 * time.Nanosecond // of gossip; bytes of streams are charged the same
	byteReceiveCost   = 125 * time.Nanosecond
	connectionCost    = 315 * time.Microsecond // per dial, answered or not, and per accepted stream
)

// quotaPeriod is for how long a process can save unused CPU time: the default period of a Linux CPU quota. It keeps a
// node that is mostly idle as fast as one without a limit.
const quotaPeriod = 100 * time.Millisecond

func sendCost(packets uint64, bytes int) time.Duration {
	return time.Duration(packets)*packetSendCost + time.Duration(bytes)*byteSendCost
}

func receiveCost(packets uint64, bytes int) time.Duration {
	return time.Duration(packets)*packetReceiveCost + time.Duration(bytes)*byteReceiveCost
}

// processor is the CPU of one process. Sending preempts receiving, because a real process sends a response before it
// reads the next request. It is guarded by the network's lock.
type processor struct {
	share float64       // of one core; 0 means unlimited
	sent  time.Duration // when all output so far has left
	busy  time.Duration // when that output and the first input have been processed
	input []work

	output      []queuedPacket
	outputBytes int
}

// queuedPacket occupies bytes of the send buffer until it leaves.
type queuedPacket struct {
	leaves time.Duration
	bytes  int
}

// work is input that waits for the CPU. done fires when it has been processed.
type work struct {
	cost time.Duration
	done event
}

// LimitCPU gives the endpoint's process a share of one core; 0 means unlimited. Every packet, byte and connection then
// takes CPU time, so output leaves late and input is read late. Packets that do not fit into the socket's buffers
// meanwhile are dropped. The node's timers still fire on time, and WriteTo does not block. When the limit ends,
// waiting input is read at once. Waiting output keeps its times, but holds up no other packet or stream.
func (e *Endpoint) LimitCPU(share float64) {
	e.net.mu.Lock()
	defer e.net.mu.Unlock()
	ends := e.cpu.limited() && share == 0
	e.cpu.share = share
	if ends {
		e.cpu = processor{input: e.cpu.input}
		e.net.schedule(e.net.now(), &e.cpu)
	}
}

func (p *processor) limited() bool { return p.share > 0 }

// after returns when work of that cost ends, if it follows work that ends at previous.
func (p *processor) after(previous, now, cost time.Duration) time.Duration {
	if !p.limited() {
		return now
	}
	return max(previous, now-quotaPeriod) + time.Duration(float64(cost)/p.share)
}

// send charges for output and returns when it leaves.
func (p *processor) send(now, cost time.Duration) time.Duration {
	p.sent = p.after(max(p.sent, min(p.busy, now)), now, cost)
	p.busy = p.after(p.busy, now, cost)
	return max(now, p.sent)
}

// sendPacket is send for a packet. It returns false if the packets that wait already fill a socket buffer.
func (p *processor) sendPacket(now time.Duration, size int) (time.Duration, bool) {
	for len(p.output) > 0 && p.output[0].leaves <= now {
		p.outputBytes -= p.output[0].bytes
		p.output = p.output[1:]
	}
	bytes := size + packetCharge
	if p.outputBytes+bytes > bufferBytes {
		return 0, false
	}
	leaves := p.send(now, sendCost(1, size))
	if leaves > now {
		p.output = append(p.output, queuedPacket{leaves, bytes})
		p.outputBytes += bytes
	}
	return leaves, true
}

// receive queues input. The callers bound the queue: by the socket buffer, the stream window and the accept backlog.
func (p *processor) receive(n *Network, cost time.Duration, done event) {
	p.input = append(p.input, work{cost, done})
	if len(p.input) == 1 {
		p.busy = p.after(p.busy, n.now(), cost)
		n.schedule(max(p.busy, n.now()), p)
	}
}

// fire completes the input that has had its CPU time.
func (p *processor) fire(n *Network) {
	if len(p.input) == 0 { // the limit has ended meanwhile
		return
	}
	for now := n.now(); p.busy <= now; {
		p.input[0].done.fire(n)
		p.input[0] = work{}
		p.input = p.input[1:]
		if len(p.input) == 0 {
			return
		}
		p.busy = p.after(p.busy, now, p.input[0].cost)
	}
	n.schedule(p.busy, p)
}
