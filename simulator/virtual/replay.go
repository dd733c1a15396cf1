package virtual

import (
	crand "crypto/rand"
	"encoding/binary"
	"math/rand/v2"
	"runtime"
	"testing/synctest"
	"time"
)

// seedCrypto makes crypto/rand, from which Raft draws its election timeouts, a function of the seed. A replaying
// process has one P and no preemption, so the reader needs no lock.
func seedCrypto(seed uint64) {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	crand.Reader = rand.NewChaCha8(key)
}

// collectGarbage runs the collector, while all other goroutines are blocked, until the function that it returns is
// called. A collection that follows the heap would preempt goroutines at unpredictable points, so the garbage is
// estimated from the traffic, which is the same in every replay.
func (p *play) collectGarbage() (stop func()) {
	n, perPacket := uint64(len(p.nodes)), uint64(4<<10)
	if p.template.Compression {
		perPacket = 100 << 10 // memberlist allocates new LZW tables for each
	}
	budget := 10<<20 + n*400<<10 + 1000*n*n // grows with the live heap; more would cost page faults and cache misses
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(250 * time.Millisecond)
		defer tick.Stop()
		for collected := uint64(0); ; {
			select {
			case <-tick.C:
			case <-quit:
				return
			}
			s := p.net.Stats()
			// memberlist allocates a decoder for each message, and a mass failure fills the packets with them.
			garbage := (s.PacketsOut+s.SegmentsOut)*perPacket + 50*(s.TCPBytesOut+s.UDPBytesOut)
			if garbage-collected > budget {
				collected = garbage
				synctest.Wait()
				runtime.GC()
			}
		}
	}()
	return func() {
		close(quit)
		<-done
	}
}
