package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

// waitLost polls until status reports the loss of exactly these files, and fails only if there are any.
func (c *child) waitLost(t *testing.T, want ...string) (messages string) {
	t.Helper()
	eventually(t, func() string {
		status, err := c.api.Status(t.Context())
		noError(t, err)
		var files []string
		for _, p := range status.Problems {
			if p.Code == "state_lost" {
				files, messages = append(files, p.Subject), messages+p.Message
			}
		}
		if !slices.Equal(files, want) || status.OK != (len(want) == 0) {
			return fmt.Sprintf("status is ok: %v, with %+v; want the loss of %q", status.OK, status.Problems, want)
		}
		return ""
	})
	return messages
}

func TestLostStateIsReportedUntilAcknowledged(t *testing.T) {
	empty := func(path string) error { return os.WriteFile(path, nil, 0o600) }
	unreadable := func(path string) error { return os.Symlink(path, path) } // also for root
	for _, tt := range []struct {
		file   string
		damage func(path string) error
		lost   string
	}{
		{servicesName, empty, "drains"},
		{servicesName, unreadable, "drains"},
		{"board", empty, "announcements"},
		{sessionsFile, empty, "pending releases"},
		{"sessions", empty, "pending releases"},
		{snapshotName, empty, "heartbeat join"},
		{historyName, empty, ""},
		{eventsFile, func(path string) error { return os.WriteFile(path, []byte("x"), 0o600) }, ""},
	} {
		t.Run(tt.file, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			path := filepath.Join(dir, tt.file)
			noError(t, tt.damage(path))
			c := spawnIn(t, dir)
			if tt.lost == "" {
				c.waitLost(t)
				return
			}
			if text := c.waitLost(t, tt.file); !strings.Contains(text, tt.lost) || !strings.Contains(text, path+".corrupt-*") {
				t.Errorf("the message does not say what was lost and what to remove: %s", text)
			}
			noError(t, c.api.RegisterService(t.Context(), httpapi.ServiceRegistration{Name: "web", Port: 80}))
			c.crash(t)
			c = spawnIn(t, dir)
			c.waitLost(t, tt.file)
			aside, _ := filepath.Glob(path + ".corrupt-*")
			noError(t, os.Remove(aside[0]))
			c.waitLost(t)
		})
	}
}

func TestLossIsReportedIfTheFileCannotBeSetAside(t *testing.T) {
	f := testStateFile(t, t.TempDir(), &logLines{})
	f.name, f.lost, f.losses = strings.Repeat("x", 250), "drains", new(losses) // too long for a suffix
	noError(t, os.WriteFile(f.dir.file(f.name), nil, 0o600))
	f.load(func([]byte) error { return os.ErrInvalid })
	f.losses.review()
	if problems := f.losses.problems(); len(problems) != 1 || problems[0].Args["acknowledge"] != "restart the agent" {
		t.Errorf("the problems are %v", problems)
	}
}
