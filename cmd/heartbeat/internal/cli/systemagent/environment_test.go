package systemagent

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestParseEnvironment(t *testing.T) {
	file := filepath.Join(t.TempDir(), "my variables")
	text := "\ufeff# HEARTBEAT_OLD=1\r\nHEARTBEAT_ENCRYPTION_KEYRING = \"/etc/my key\"\r\nPASSWORD=x\r\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	got := parseEnvironment("EnvironmentFiles=" + file + " (ignore_errors=no)\nEnvironmentFiles=/missing (ignore_errors=yes)\n" +
		`Environment=HEARTBEAT_DATA_DIR=/var/lib/heartbeat OTHER=1 "HEARTBEAT_NODE_TAGS=a=b \"c\""` + "\n")
	want := []string{"HEARTBEAT_DATA_DIR=/var/lib/heartbeat", `HEARTBEAT_NODE_TAGS=a=b "c"`, "HEARTBEAT_ENCRYPTION_KEYRING=/etc/my key"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
