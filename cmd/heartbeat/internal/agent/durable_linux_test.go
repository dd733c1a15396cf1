package agent

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

func spawnIn(t *testing.T, dir string, more ...string) *child {
	t.Helper()
	return spawn(t, childFile("n", reservedPort(t)+"data_dir: "+dir+"\n"+strings.Join(more, "\n")))
}

func (c *child) crash(t *testing.T) {
	t.Helper()
	c.signal(t, syscall.SIGKILL)
	c.exit(t)
}

// setDiskFull has the kernel refuse every write to a file. Unlike a small file system, that needs no root.
func (c *child) setDiskFull(t *testing.T, full bool) {
	t.Helper()
	var limit unix.Rlimit
	noError(t, unix.Getrlimit(unix.RLIMIT_FSIZE, &limit))
	if full {
		limit.Cur = 0
	}
	noError(t, unix.Prlimit(c.cmd.Process.Pid, unix.RLIMIT_FSIZE, &limit, nil))
}

// waitShows polls until a client sees these services and announcements.
func (c *child) waitShows(t *testing.T, want string) {
	t.Helper()
	eventually(t, func() string {
		services, err := c.api.Services(t.Context())
		noError(t, err)
		announced, err := c.api.Announcements(t.Context())
		noError(t, err)
		var all []string
		for _, s := range services.Services {
			all = append(all, fmt.Sprintf("%s=%d", s.Name, s.Serving))
		}
		for _, a := range announced {
			all = append(all, a.Key+"="+a.Text)
		}
		if got := strings.Join(all, " "); got != want {
			return fmt.Sprintf("the agent shows %q, want %q", got, want)
		}
		return ""
	})
}

// saveState returns the metrics of a file.
func (c *child) saveState(t *testing.T, file string) (unsaved, errors float64) {
	t.Helper()
	all, err := c.api.Metrics(t.Context())
	noError(t, err)
	label := `{file="` + file + `"}`
	return all["heartbeat_state_unsaved"+label], all["heartbeat_state_save_errors_total"+label]
}

func wantNotSaved(t *testing.T, what string, err error) {
	t.Helper()
	refusal, ok := errors.AsType[*httpapi.APIError](err)
	if !ok || refusal.Status != http.StatusInsufficientStorage || refusal.Type != httpapi.ProblemNotSaved {
		t.Fatalf("%s on a full disk: got %v, want 507 not-saved", what, err)
	}
}

// Each change is followed by SIGKILL: right after its acknowledgement, or once space has returned.
func TestAcknowledgedChangesSurviveACrash(t *testing.T) {
	for _, full := range []bool{false, true} {
		t.Run(fmt.Sprint("full disk ", full), func(t *testing.T) {
			t.Parallel()
			dir, ctx := t.TempDir(), t.Context()
			c := spawnIn(t, dir)
			for _, step := range []struct {
				name, file, shows string
				do                func() error
			}{
				{"register", servicesName, "web=1", func() error {
					return c.api.RegisterService(ctx, httpapi.ServiceRegistration{Name: "web", Port: 80})
				}},
				{"drain", servicesName, "web=0", func() error { return failure(c.api.Drain(ctx, "web", httpapi.Drain{})) }},
				{"undrain", servicesName, "web=1", func() error { return failure(c.api.Undrain(ctx, "")) }},
				{"announce", "board", "web=1 v=1", func() error { return c.api.Announce(ctx, "v", "1") }},
				{"announce again", "board", "web=1 v=2", func() error { return c.api.Announce(ctx, "v", "2") }},
				{"announce more", "board", "web=1 v=2 w=3", func() error { return c.api.Announce(ctx, "w", "3") }},
				{"withdraw", "board", "web=1 w=3", func() error { return c.api.Announce(ctx, "v", "") }},
				{"beat", servicesName, "job=1 web=1 w=3", func() error { return c.api.Beat(ctx, "job", 5*time.Minute, nil) }},
				{"deregister", servicesName, "web=1 w=3", func() error { return c.api.RemoveService(ctx, "job") }},
				{"drain and wait", servicesName, "web=0 w=3", func() error {
					return failure(c.api.Drain(ctx, "", httpapi.Drain{Wait: true}))
				}},
			} {
				if full {
					c.setDiskFull(t, true)
					wantNotSaved(t, step.name, step.do())
					wantNotSaved(t, "repeated "+step.name, step.do())
					c.waitShows(t, step.shows)
					if unsaved, failed := c.saveState(t, step.file); unsaved != 1 || failed < 2 {
						t.Errorf("%s: the metrics show unsaved %v and %v errors", step.name, unsaved, failed)
					}
					c.setDiskFull(t, false)
				}
				if full && (step.name == "announce" || step.name == "deregister") { // for each file, once without a client's help
					eventually(t, func() string {
						if unsaved, _ := c.saveState(t, step.file); unsaved != 0 {
							return step.file + " stays unsaved"
						}
						return ""
					})
				} else {
					noError(t, step.do())
				}
				c.crash(t)
				c = spawnIn(t, dir)
				c.waitShows(t, step.shows)
			}
		})
	}
}

func failure[T any](_ T, err error) error { return err }

func TestAKeyIsInstalledOnlyIfItIsSaved(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "keyring")
	noError(t, failure(gossip.CreateKeyring(path, strings.Repeat("A", 32))))
	setting := "encryption: {keyring: " + path + "}"
	c := spawnIn(t, dir, setting)
	wantKeys := func(want int) {
		t.Helper()
		if keys, err := c.api.Keys(t.Context()); err != nil || len(keys) != want {
			t.Fatalf("got %d keys (%v), want %d", len(keys), err, want)
		}
	}
	key := strings.Repeat("B", 32)
	c.setDiskFull(t, true)
	for range 2 {
		if _, err := c.api.InstallKey(t.Context(), key); err == nil {
			t.Error("a key is acknowledged on a full disk")
		}
	}
	wantKeys(1)
	c.setDiskFull(t, false)
	noError(t, failure(c.api.InstallKey(t.Context(), key)))
	c.crash(t)
	c = spawnIn(t, dir, setting)
	wantKeys(2)
}

func TestSessionChangeThatNothingStoresIsAnError(t *testing.T) {
	t.Parallel()
	c, ctx := spawnIn(t, t.TempDir()), t.Context()
	u := httpapi.SessionRequest{ID: "u", TTLMS: 600_000}
	noError(t, failure(c.api.OpenSession(ctx, u)))
	c.setDiskFull(t, true)
	wantNotSaved(t, "open", failure(c.api.OpenSession(ctx, u)))
	wantNotSaved(t, "batch of opens", failure(c.api.OpenSessions(ctx, []httpapi.SessionRequest{u})))
	wantNotSaved(t, "close", c.api.CloseSession(ctx, "u"))
	wantNotSaved(t, "repeated close", c.api.CloseSession(ctx, "u"))
	wantNotSaved(t, "batch of closes", failure(c.api.CloseSessions(ctx, []string{"u"})))
}

func TestAFailedSaveAtShutdownIsReported(t *testing.T) {
	for _, byAPI := range []bool{false, true} {
		c := spawnIn(t, t.TempDir())
		noError(t, failure(c.api.OpenSession(t.Context(), httpapi.SessionRequest{ID: "u", TTLMS: 600_000})))
		c.setDiskFull(t, true)
		want := 1
		if byAPI {
			wantNotSaved(t, "leave", c.api.Leave(t.Context()))
			want = 0 // or the service manager would start it again
		} else {
			c.signal(t, syscall.SIGTERM)
		}
		if status := c.exit(t); status != want {
			t.Errorf("leave by API %v: exit status %d, want %d", byAPI, status, want)
		}
		c.log.wait(t, "the contents of the sessions file were not saved at shutdown")
	}
}

func TestADamagedVoterFileIsRepaired(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := spawnIn(t, dir)
	bootstrap := func() {
		noError(t, failure(c.api.NameVoters(t.Context(), httpapi.VotersRequest{Names: []string{"n"}, New: true})))
	}
	restartDamaged := func(offsets ...int) {
		c.crash(t)
		path := filepath.Join(dir, "voter")
		data, err := os.ReadFile(path)
		noError(t, err)
		for _, at := range offsets {
			data[at] = '?'
		}
		noError(t, os.WriteFile(path, data, 0o600))
		c = spawnIn(t, dir)
	}
	waitVoting := func(want float64) {
		t.Helper()
		eventually(t, func() string {
			all, err := c.api.Metrics(t.Context())
			if got, exported := all["heartbeat_lead_voter"]; !exported || got != want {
				return fmt.Sprintf("heartbeat_lead_voter is %v (exported %v, %v), want %v", got, exported, err, want)
			}
			return ""
		})
	}
	const secondCopy = 1 << 20
	bootstrap()
	restartDamaged(0)
	restartDamaged(secondCopy)
	waitVoting(1)
	restartDamaged(0, secondCopy)
	waitVoting(0)
	bootstrap()
	waitVoting(1)
}

func TestARemovedSessionStoreIsWrittenAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c, path := spawnIn(t, dir), filepath.Join(dir, sessionsFile)
	noError(t, failure(c.api.OpenSession(t.Context(), httpapi.SessionRequest{ID: "u", TTLMS: 600_000})))
	exists := func() string {
		if _, err := os.Stat(path); err != nil {
			return err.Error()
		}
		return ""
	}
	eventually(t, exists)
	for i := range 3 { // a commit that was already scheduled could restore it once
		noError(t, os.Remove(path))
		noError(t, c.api.Announce(t.Context(), "v", fmt.Sprint(i))) // runs the savers, and changes no session
		eventually(t, exists)
	}
}

func TestDatabasesTruncatedUnderARunningAgent(t *testing.T) {
	for _, pages := range []int{0, 1, 3} {
		t.Run(fmt.Sprint(pages, " pages"), func(t *testing.T) {
			t.Parallel()
			dir, ctx := t.TempDir(), t.Context()
			c := spawnIn(t, dir)
			save := func(id string) {
				noError(t, failure(c.api.OpenSession(ctx, httpapi.SessionRequest{ID: id, TTLMS: 600_000})))
				eventually(t, func() string { // a discard waits for a commit
					if _, err := c.api.DiscardReleases(ctx, httpapi.ReleaseSelection{IDs: []string{"nobody"}}); err != nil {
						return err.Error()
					}
					return ""
				})
			}
			save("before")
			for _, name := range []string{sessionsFile, eventsFile} {
				noError(t, os.Truncate(filepath.Join(dir, name), int64(pages*os.Getpagesize())))
			}
			history, cancel := context.WithTimeout(ctx, patience)
			defer cancel()
			responded := errors.New("the history responded")
			if err := c.api.Events(history, httpapi.EventOptions{Since: "1h"}, func(httpapi.Event) error { return responded }); !errors.Is(err, responded) {
				t.Errorf("reading the history: %v", err)
			}
			noError(t, c.api.Announce(ctx, "v", "1"))
			c.log.wait(t, "the stored events cannot be used")
			save("after")
			c.signal(t, syscall.SIGTERM)
			if status := c.exit(t); status != 0 {
				t.Errorf("exit status %d", status)
			}
			c = spawnIn(t, dir)
			for _, id := range []string{"before", "after"} {
				noError(t, c.api.CloseSession(ctx, id))
			}
		})
	}
}
