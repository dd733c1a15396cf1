package peers

import (
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/wire"
)

func TestAnswersAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a Pings
		a.Acked(1) // nobody is watched
		first, second := a.Watch("n1", 2, time.Second), a.Watch("n2", 1, time.Second)
		send := func(seqNo uint32, name string) {
			a.Sent(seqNo)
			a.Addressed(seqNo, name)
		}
		send(1, "n1")
		send(2, "n1")
		send(3, "n2")
		send(4, "n3")
		counts := func(w *Watch, sent, all, late int) {
			t.Helper()
			if s, n, l := a.Counts(w); s != sent || n != all || l != late {
				t.Errorf("%d sent, %d answers, %d late; want %d, %d, %d", s, n, l, sent, all, late)
			}
		}
		for _, seqNo := range []uint32{1, 1, 4, 99} {
			a.Acked(seqNo)
		}
		counts(first, 2, 1, 0)
		counts(second, 1, 0, 0)
		select {
		case <-first.Enough:
			t.Error("one answer is enough")
		default:
		}
		time.Sleep(time.Second + 1)
		a.Acked(2)
		<-first.Enough
		counts(first, 2, 2, 1)
		a.Forget(first)
		if len(a.watches) != 1 || len(a.open) != 1 || a.active.Load() != 1 {
			t.Errorf("%v %v %d", a.watches, a.open, a.active.Load())
		}

		// Two looks at one member do not disturb each other: each has the pings from its beginning to its end.
		third := a.Watch("n2", 9, time.Second)
		send(5, "n2")
		a.NoMore(third)
		send(6, "n2")
		for seqNo := range uint32(7) {
			a.Acked(seqNo)
		}
		counts(second, 3, 3, 1)
		counts(third, 1, 1, 0)
		send(7, "n2")
		a.Forget(second)
		if len(a.watches) != 1 || len(a.open) != 1 || a.active.Load() != 1 {
			t.Errorf("%v %v %d", a.watches, a.open, a.active.Load())
		}

		// Late answers say enough when there are two and most are late.
		fourth := a.Watch("n5", 9, time.Second)
		told := func() bool {
			select {
			case <-fourth.Enough:
				return true
			default:
				return false
			}
		}
		for seqNo := range uint32(5) {
			send(100+seqNo, "n5")
		}
		a.Acked(100)
		a.Acked(101)
		time.Sleep(time.Second + 1)
		a.Acked(102)
		a.Acked(103)
		if told() {
			t.Error("two of four answers were late, and that is enough")
		}
		a.Acked(104)
		if !told() {
			t.Error("three of five answers were late, and that is not enough")
		}
		send(105, "n5")
		a.Acked(105)
		a.Forget(fourth)

		// Pings that nobody answers do not pile up. Those that are watched go last, and the newest stay.
		fifth := a.Watch("n2", 1, time.Second)
		for seqNo := range uint32(2 * MaxPings) {
			send(seqNo, "n2")
		}
		if _, waits := a.open[0]; !waits || len(a.open) != MaxPings {
			t.Errorf("%d pings are remembered, the first of them: %v", len(a.open), waits)
		}
		a.Forget(fifth)
		for seqNo := range uint32(9 * MaxPings) {
			if send(2*MaxPings+seqNo, "n2"); len(a.open) > MaxPings {
				t.Fatalf("%d pings are remembered", len(a.open))
			}
			if _, waits := a.open[2*MaxPings+seqNo]; !waits && seqNo > MaxPings/4 {
				t.Fatalf("ping %d is forgotten at once", seqNo)
			}
		}
	})
}

// Questions and the engine's pings share the table, and neither pushes the other out or takes its answers.
func TestQuestionsBesideTheEnginesPings(t *testing.T) {
	var table Pings
	first, answers := table.BeginQuestions(MaxPings)
	const last = 3 * MaxPings
	for seqNo := range uint32(last) {
		table.Sent(seqNo + 1)
	}
	if open := len(table.Open(time.Hour)); open > MaxPings {
		t.Errorf("%d pings of the engine are open, want %d at most", open, MaxPings)
	}
	table.Answered(wire.Seen{Kind: wire.Nack, SeqNo: last})
	if !table.Acked(last) {
		t.Error("the engine's last ping did not wait for its ack")
	}
	for range 2 {
		table.Answered(wire.Seen{Kind: wire.Ack, SeqNo: wire.OwnPings | (first + 7)})
	}
	if len(answers) != 1 || <-answers != (Answer{To: 7, Who: Somebody}) {
		t.Error("the question did not get its answer, once")
	}
	table.EndQuestions(first, MaxPings)
	if left := len(table.open) - len(table.Open(time.Hour)); left != 0 || table.asking != 0 {
		t.Errorf("%d questions are left, %d are counted", left, table.asking)
	}
}
