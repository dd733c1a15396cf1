//go:build unix

package promises

import (
	"bytes"
	"testing"

	"heartbeat/simulator/oracle/result"
)

// Package agent opens the identity of 0.12.0.

func TestStoredRecoveryThatAStopInterrupted(t *testing.T) {
	r, err := result.Read(bytes.NewReader(read(t, old("0.12.0/result.json"))))
	if err != nil {
		t.Fatal(err)
	}
	if rows := r.Faults[0].Rows; len(rows) == 0 || !rows[0].StoppedAgain {
		t.Errorf("the pause has the rows %+v", rows)
	}
}
