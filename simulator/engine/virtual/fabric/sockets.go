package fabric

// TakePeakSockets returns the most TCP sockets that the process has held at once since the previous call: streams that
// it has not closed, and dials in progress. The listener does not count.
func (e *Endpoint) TakePeakSockets() int {
	e.net.mu.Lock()
	defer e.net.mu.Unlock()
	peak := e.peakSockets
	e.peakSockets = 0
	e.countSockets()
	return peak
}

// countSockets updates the peak. It is called under the network's lock whenever the process gains a socket.
func (e *Endpoint) countSockets() {
	open := e.dialing
	for _, c := range e.conns {
		if !c.closed {
			open++
		}
	}
	e.peakSockets = max(e.peakSockets, open)
}

func (e *Endpoint) addDialing(delta int) {
	e.net.mu.Lock()
	defer e.net.mu.Unlock()
	e.dialing += delta
	e.countSockets()
}
