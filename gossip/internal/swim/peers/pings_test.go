package peers

import (
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/wire"
)

func TestUnansweredPingsDoNotPileUp(t *testing.T) {
	var table Pings
	for seqNo := range uint32(9 * MaxPings) {
		if table.Sent(seqNo); len(table.open) > MaxPings {
			t.Fatalf("%d pings are remembered", len(table.open))
		}
		if !table.Waits(seqNo) {
			t.Fatalf("ping %d is forgotten at once", seqNo)
		}
	}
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

func TestAckForAnEarlierProcessAnswersNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var earlier, current Pings
		old, _ := earlier.BeginQuestions(8)
		time.Sleep(time.Second)
		_, answers := current.BeginQuestions(8)
		current.Answered(wire.Seen{Kind: wire.Ack, SeqNo: wire.OwnPings | old})
		if len(answers) > 0 {
			t.Error("the ack counts as an answer")
		}
	})
}
