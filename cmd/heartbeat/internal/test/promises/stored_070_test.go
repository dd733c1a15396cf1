//go:build unix

package promises

import (
	"encoding/json"
	"testing"
)

// Package agent opens the identity of 0.7.0, package joining its members.snapshot, and package board its board.

func TestStoredIncidentContinues(t *testing.T) {
	a := startOn(t, map[string][]byte{
		"incidents": read(t, old("0.7.0/incidents")), "events.db": unzip(t, old("0.7.0/events.db.gz")),
	})
	a.hasEvents(t, old("0.7.0/incidents.jsonl"), "--kind incident")
	var started struct{ Fields struct{ From string } }
	if err := json.Unmarshal(read(t, old("0.7.0/incidents.jsonl")), &started); err != nil {
		t.Fatal(err)
	}
	await(t, func() string { return a.get(t, "/metrics") }, "heartbeat_incident_members{", `"`+started.Fields.From+`"`)
}
