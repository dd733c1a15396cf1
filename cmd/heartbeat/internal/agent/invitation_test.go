package agent

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"heartbeat/gossip"
)

// Later releases must read this file, and derive the same ID, or a host's first command line would not restart it.
func TestStoredInvitation(t *testing.T) {
	const sample = "heartbeat invitation 1 37bd89892ba60a57147f5137d9b6afcf067b08b8e497facdc6c9b68a8653a581\n" +
		`{"cluster":"shop","redeemed":["03a3b9d7cd4feb94"],"ticket":"UNFINISHED"}` + "\n"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, invitedKind), []byte(sample), 0o600); err != nil {
		t.Fatal(err)
	}
	code, err := gossip.ParseInvitationCode(strings.Repeat("A", 26))
	want := invited{Cluster: "shop", Redeemed: []string{code.ID()}, Ticket: "UNFINISHED"}
	if got := readInvited(dir); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v: %v", got, want, err)
	}
}
