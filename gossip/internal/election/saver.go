package election

import (
	"context"
	"time"

	"heartbeat/gossip/internal/election/lead"
)

// saver writes the voter's state in the background, so that a slow disk blocks neither this node's leases nor its API.
// The voter runs ahead in memory, but nothing it promises leaves the node until the state behind it is on disk. To the
// other nodes, a crash with unsaved state therefore looks like lost messages.
type saver struct {
	next    batch // collects while another is being written
	writing batch
	began   time.Duration
	done    chan error // nil unless a write is in progress
}

// batch is a state of the voter and the output that waits for it.
type batch struct {
	state    []byte // nil if unchanged since the previous batch
	out      []lead.Out
	standing lead.Standing
}

// maxHeld bounds the messages that wait for a stalled disk. Raft and the candidates repeat what is lost.
const maxHeld = 4096

// verifyEvery is how long an idle voter can go without noticing that its file was removed.
const verifyEvery = 10 * time.Second

func (b *batch) hold(out ...lead.Out) {
	b.out = append(b.out, out[:min(len(out), maxHeld-len(b.out))]...)
}

// queue replaces the state to be written next. Each state is complete, so only the newest matters.
func (s *saver) queue(state []byte) error {
	s.next.state = state
	return nil
}

// discard waits until the disk is no longer in use, and drops all unsent output.
func (s *saver) discard() {
	if s.done != nil {
		<-s.done
	}
	*s = saver{}
}

// flush releases the output whose state is on disk, and starts the next write.
func (b *bench) flush(now time.Duration) error {
	s, k := &b.saver, b.keeper
	s.next.standing = b.voter.Standing()
	if s.done != nil {
		k.out = append(k.out, b.voter.Saving(now-s.began)...)
		select {
		case err := <-s.done:
			if s.done = nil; err != nil {
				return err
			}
			b.voter.Saved(now - s.began)
			b.release(&s.writing)
		default:
			if s.next.state == nil { // this output need not wait for a later write
				s.writing.hold(s.next.out...)
				s.next.out = nil
			}
			return nil
		}
	}
	disk, state := b.disk, s.next.state
	write := func() error { return disk.Save(state) }
	if state == nil {
		b.release(&s.next)
		v, ok := disk.(verifier)
		if !ok || b.leaving || now-s.began < verifyEvery {
			return nil
		}
		write, s.next.standing = v.Verify, b.voter.Standing()
	}
	done := make(chan error, 1)
	if k.node.Go(func(context.Context) {
		done <- write()
		k.worker.Nudge()
	}) {
		*s = saver{writing: s.next, began: now, done: done}
	}
	return nil
}

func (b *bench) release(saved *batch) {
	b.keeper.out = append(b.keeper.out, saved.out...)
	b.post(saved.standing)
	*saved = batch{}
}
