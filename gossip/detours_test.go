package gossip

import (
	"testing"
	"time"
)

func TestBulkTransfersAreNotCopiedToSeveralRelays(t *testing.T) {
	links := detours{to: map[string]linkWait{"n2": {until: time.Now().Add(time.Hour)}}}
	for size, want := range map[int]bool{maxSearched: true, maxSearched + 1: false} {
		if got := links.searches("n2", size); got != want {
			t.Errorf("%d bytes: search is %v, want %v", size, got, want)
		}
	}
}
