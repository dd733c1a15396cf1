package fabric_test

import (
	"bytes"
	"crypto/rand"
	"io"
	"slices"
	"testing"
	"time"

	"heartbeat/simulator/engine/virtual/fabric"
)

// slowdown is the inverse of the CPU share in these tests.
const slowdown = 1000

func wantAbout(t *testing.T, what string, got, want time.Duration) {
	t.Helper()
	if (got - want).Abs() > want/100 {
		t.Errorf("%s took %v, want %v", what, got, want)
	}
}

func TestCPUDelaysAndDropsPackets(t *testing.T) {
	const count, size, buffered = 1000, 64, 512
	for _, drop := range []fabric.Drop{fabric.DropSend, fabric.DropBuffer} {
		pair(t, fabric.Link{Delay: time.Microsecond}, func(t *testing.T, n *fabric.Network, a, b *fabric.Endpoint) {
			slow, cost := a, fabric.SendCost(1, size)
			if drop == fabric.DropBuffer {
				slow, cost = b, fabric.ReceiveCost(1, size)
			}
			slow.LimitCPU(1.0 / slowdown)
			stop := record(b)
			for id := range count {
				emit(t, a, 1, id, size)
			}
			time.Sleep(time.Hour)
			got := stop()
			if len(got) != buffered || !slices.IsSorted(ids(got)) || n.Stats().Drops[drop] != count-buffered {
				t.Fatalf("%v: %d packets arrived: %+v", drop, len(got), n.Stats())
			}
			wantAbout(t, drop.String(), got[buffered-1].at, buffered*slowdown*cost)

			stop = record(b)
			for id := range 10 {
				emit(t, a, 1, id, size)
			}
			time.Sleep(time.Hour)
			wantAbout(t, "a burst after a rest", stop()[9].at, 10*slowdown*cost-fabric.QuotaPeriod)
		})
	}
}

func TestSendingAndReceivingShareTheCPU(t *testing.T) {
	pair(t, fabric.Link{}, func(t *testing.T, _ *fabric.Network, a, b *fabric.Endpoint) {
		b.LimitCPU(1.0 / slowdown)
		stop := record(b)
		emit(t, a, 1, 0, 1000)
		time.Sleep(time.Millisecond)
		emit(t, b, 0, 0, 1000)
		time.Sleep(time.Hour)
		wantAbout(t, "reading", stop()[0].at, slowdown*(fabric.ReceiveCost(1, 1000)+fabric.SendCost(1, 1000)))
	})
}

// transfer returns how long it takes to connect and to send data of that size.
func transfer(t *testing.T, a, b *fabric.Endpoint, size int) time.Duration {
	t.Helper()
	began, data := time.Now(), make([]byte, size)
	rand.Read(data)
	near, far := dialled(t, a, b)
	defer far.Close()
	if _, err := near.Write(data); err != nil {
		t.Fatal(err)
	}
	near.Close()
	if got, err := io.ReadAll(far); err != nil || !bytes.Equal(got, data) {
		t.Fatalf("read %d of %d bytes: %v", len(got), size, err)
	}
	return time.Since(began)
}

func TestStreamsCostCPUAtBothEnds(t *testing.T) {
	for end, cost := range []time.Duration{fabric.SendCost(3, 4000), fabric.ReceiveCost(3, 4000)} {
		pair(t, fabric.Link{}, func(t *testing.T, _ *fabric.Network, a, b *fabric.Endpoint) {
			[]*fabric.Endpoint{a, b}[end].LimitCPU(1.0 / slowdown)
			wantAbout(t, "a stream", transfer(t, a, b, 4000), slowdown*(fabric.ConnectionCost+cost))
		})
	}
}

func TestUplinkIsShared(t *testing.T) {
	for _, zone := range [][]int{{0, 1}, {2}} { // of the senders, and of the receiver
		pair(t, fabric.Link{}, func(t *testing.T, n *fabric.Network, a, b *fabric.Endpoint) {
			const size, queued = 1000 - 28, 66
			n.ShareUplink(zone, 10_000)
			stopFar, stopNear := record(listen(t, n, 2)), record(b)
			for id := range 50 {
				emit(t, a, 2, id, size)
				emit(t, b, 2, id, size)
			}
			emit(t, a, 1, 0, size)
			time.Sleep(time.Minute)
			far, near := stopFar(), stopNear()
			if len(far) != queued || n.Stats().Drops[fabric.DropQueue] != 100-queued {
				t.Fatalf("%d packets crossed: %+v", len(far), n.Stats())
			}
			wantAbout(t, "crossing", far[queued-1].at, queued*100*time.Millisecond)
			wantAbout(t, "a packet that stays on its side", near[0].at, 0)
		})
	}
}

func TestStreamSurvivesAFullUplink(t *testing.T) {
	pair(t, fabric.Link{}, func(t *testing.T, n *fabric.Network, a, b *fabric.Endpoint) {
		n.ShareUplink([]int{0}, 15_000) // ten segments per second
		wantAbout(t, "a stream", transfer(t, a, b, 100*1448), 10*time.Second)
		if n.Stats().Retransmits == 0 {
			t.Error("no segment was dropped")
		}
	})
}

func TestPeakSockets(t *testing.T) {
	pair(t, fabric.Link{}, func(t *testing.T, _ *fabric.Network, a, b *fabric.Endpoint) {
		near, _ := dialled(t, a, b)
		for range 3 {
			go func() { _, _ = a.DialTimeout(addr(9), time.Second) }() // nobody answers
		}
		time.Sleep(time.Minute)
		got := []int{b.TakePeakSockets(), a.TakePeakSockets()}
		near.Close()
		got = append(got, a.TakePeakSockets(), a.TakePeakSockets())
		if want := []int{1, 4, 1, 0}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestBacklogEndsWithTheCPULimit(t *testing.T) {
	pair(t, fabric.Link{}, func(t *testing.T, _ *fabric.Network, a, b *fabric.Endpoint) {
		b.LimitCPU(1.0 / slowdown)
		for id := range 100 {
			emit(t, b, 0, id, 1000)
		}
		emit(t, a, 1, 0, 1000)
		time.Sleep(time.Millisecond)
		b.LimitCPU(0)
		wantAbout(t, "a stream", transfer(t, a, b, 4000), 0)
		time.Sleep(time.Hour)
	})
}
