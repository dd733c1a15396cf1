//go:build unix

package eventhook

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/test/envtest"
	"heartbeat/gossip/httpapi"
)

// TestCommandGetsTheEvent has text of others that a shell, a terminal or a log would act upon.
func TestCommandGetsTheEvent(t *testing.T) {
	envtest.ClearSettings()
	dir := t.TempDir()
	ev := httpapi.Event{
		ID: "0badcafe-6", Kind: "failed", At: start, Before: "suspect", By: []string{"n2", "n3"}, Reason: "no answer\nfake: line\x00 $(touch PROOF)",
		Member: &httpapi.Member{Name: "n4;touch PROOF", Addr: "10.0.0.4:7946", State: "failed", Tags: map[string]string{"a": "`touch PROOF`"}},
	}
	var out bytes.Buffer
	c := &Command{
		Program: "sh", Args: []string{"-c", `cd "$1" && env | grep ^HEARTBEAT_ | sort && cat >event`, "sh", dir}, Env: []string{"HEARTBEAT_ADDRESS=127.0.0.1:1"},
		Limit: time.Minute, Stdout: &out, Stderr: &out,
	}
	if err := c.Run(t.Context(), OfEvent(ev)); err != nil {
		t.Fatal(err, out.String())
	}
	want := `HEARTBEAT_ADDRESS=127.0.0.1:1
HEARTBEAT_EVENT_ADDR=10.0.0.4:7946
HEARTBEAT_EVENT_AT=2026-03-04T12:00:00Z
HEARTBEAT_EVENT_BEFORE=suspect
HEARTBEAT_EVENT_BY=n2,n3
HEARTBEAT_EVENT_CONDITION=
HEARTBEAT_EVENT_ID=0badcafe-6
HEARTBEAT_EVENT_KIND=failed
HEARTBEAT_EVENT_NAME=n4;touch PROOF
HEARTBEAT_EVENT_REASON=no answer�fake: line� $(touch PROOF)
HEARTBEAT_EVENT_STATE=failed
`
	if out.String() != want {
		t.Errorf("the variables are\n%s\nwant\n%s", out.String(), want)
	}
	data, _ := os.ReadFile(filepath.Join(dir, "event"))
	var got httpapi.Event
	if err := json.Unmarshal(data, &got); err != nil || got.Reason != ev.Reason || got.Member.Tags["a"] != ev.Member.Tags["a"] {
		t.Errorf("the program read %q: %v", data, err)
	}
	if _, err := os.Stat(filepath.Join(dir, "PROOF")); err == nil {
		t.Error("the event ran a command")
	}
}

func TestCommandGetsTheService(t *testing.T) {
	var out bytes.Buffer
	c := &Command{Program: "sh", Args: []string{"-c", `echo $HEARTBEAT_EVENT_SERVICE $HEARTBEAT_EVENT_NAME $HEARTBEAT_EVENT_ADDR $HEARTBEAT_EVENT_BEFORE $HEARTBEAT_EVENT_STATE`}, Limit: time.Minute, Stdout: &out}
	ev := httpapi.Event{Kind: httpapi.EventService, Service: &httpapi.ServiceEvent{Name: "web", Before: "passing"}}
	ev.Service.Node, ev.Service.Addr, ev.Service.State = "n4", "10.0.0.4:8080", "failing"
	if err := c.Run(t.Context(), OfEvent(ev)); err != nil || out.String() != "web n4 10.0.0.4:8080 passing failing\n" {
		t.Errorf("the program got %q: %v", out.String(), err)
	}
}

func TestCommandGetsTheAnnouncement(t *testing.T) {
	var out bytes.Buffer
	c := &Command{Program: "sh", Args: []string{"-c", `echo "$HEARTBEAT_EVENT_NAME: $HEARTBEAT_EVENT_KEY: $HEARTBEAT_EVENT_TEXT"`}, Limit: time.Minute, Stdout: &out}
	ev := httpapi.Event{Kind: httpapi.EventAnnouncement, Announcement: &httpapi.Announcement{Node: "n4", Key: "deploy", Text: "v2.5"}}
	if err := c.Run(t.Context(), OfEvent(ev)); err != nil || out.String() != "n4: deploy: v2.5\n" {
		t.Errorf("the program got %q: %v", out.String(), err)
	}
}

func TestCommandIsRunAgain(t *testing.T) {
	dir := t.TempDir()
	c := &Command{Program: "sh", Args: []string{"-c", `echo run >>"$1/runs"; [ $(wc -l <"$1/runs") = 2 ]`, "sh", dir}, Limit: time.Minute, Retries: 3}
	if err := c.Run(t.Context(), OfEvent(httpapi.Event{ID: "1", Kind: "condition"})); err != nil {
		t.Fatal(err)
	}
	if data, _ := os.ReadFile(filepath.Join(dir, "runs")); string(data) != "run\nrun\n" {
		t.Errorf("it ran %q, want one failure and one success", data)
	}
}

func TestCommandIsEnded(t *testing.T) {
	c := &Command{Program: "sleep", Args: []string{"60"}, Limit: 10 * time.Millisecond}
	err := c.Run(t.Context(), OfEvent(httpapi.Event{ID: "0badcafe-6", Kind: "failed", Member: &httpapi.Member{Name: "n4"}}))
	if err == nil || !strings.Contains(err.Error(), "sleep for event 0badcafe-6 (failed n4): it took longer than 10ms and was killed") {
		t.Errorf("the error is %v", err)
	}
}
