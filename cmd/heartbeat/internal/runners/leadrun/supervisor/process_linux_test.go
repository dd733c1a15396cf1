package supervisor

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/testtier"
)

const (
	holderEnv   = "TEST_HOLDER_LEASE"
	noCgroupEnv = "TEST_NO_CGROUP"
)

// TestMain is also the holder and the keeper of the tests, which must be processes of their own.
func TestMain(m *testing.M) {
	switch {
	case len(os.Args) > 4 && os.Args[2] == Verb:
		if err := Main(os.Args[4:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	case os.Getenv(holderEnv) != "":
		length, _ := time.ParseDuration(os.Getenv(holderEnv))
		if os.Getenv(noCgroupEnv) != "" {
			cgroupMounts = nil
		}
		expires := gossip.Clock() + length
		r, err := Start(Lease{Until: expires, Length: length, Notice: 500 * time.Millisecond, Grace: time.Second}, os.Args[1:], nil, nil, os.Stderr, os.Stderr)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		// Wait from the start, as `lead run` does: Wait is what kills the orphans of a keeper that was too slow.
		result := make(chan Result, 1)
		fmt.Println(r.keeper.Process.Pid, int64(expires), r.Uncontained == nil)
		go func() { result <- r.Wait(func() { fmt.Println("executed") }) }()
		for in := bufio.NewScanner(os.Stdin); in.Scan(); {
			if in.Text() == "stop" {
				r.Stop()
			}
			if in.Text() == "renew in memory" {
				r.late.Stop()
				r.mu.Lock()
				r.shared.Set(expires+time.Hour, length)
				r.mu.Unlock()
			}
			if in.Text() == "wait" {
				break
			}
		}
		_ = json.NewEncoder(os.Stdout).Encode(<-result)
	default:
		os.Exit(m.Run())
	}
}

// scene is a holder, its keeper, and a program with a child and a grandchild that has left its group.
type scene struct {
	*testing.T
	holder  *exec.Cmd
	keeper  int
	out     *bufio.Reader
	tell    func(string)
	dir     string
	cgroup  bool
	expires time.Duration // the end of the lease, by gossip.Clock
}

const family = `setsid sh -c 'echo $$ > far; exec sleep 60' & sleep 60 & echo $! > near; echo $$ > program; `

func play(t *testing.T, lease time.Duration, script string, env ...string) *scene {
	t.Helper()
	s := &scene{T: t, dir: t.TempDir()}
	s.holder = exec.Command(os.Args[0], "sh", "-c", script)
	s.holder.Dir, s.holder.Env, s.holder.Stderr = s.dir, append(os.Environ(), holderEnv+"="+lease.String()), os.Stderr
	s.holder.Env = append(s.holder.Env, env...)
	in, err := s.holder.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	s.tell = func(text string) { _, _ = in.Write([]byte(text + "\n")) }
	out, err := s.holder.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.holder.Start(); err != nil {
		t.Fatal(err)
	}
	s.out = bufio.NewReader(out)
	line, err := s.out.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Sscan(line, &s.keeper, &s.expires, &s.cgroup); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = s.holder.Process.Kill()
		_ = s.holder.Wait()
	})
	return s
}

func (s *scene) pid(name string) int {
	data, _ := os.ReadFile(filepath.Join(s.dir, name))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(data)))
	return pid
}

func (s *scene) started() {
	s.Helper()
	s.until(10*time.Second, "the program has not started", func() bool { return s.pid("far") > 0 && s.pid("near") > 0 && s.pid("program") > 0 })
}

func (s *scene) signal(pid int, sig syscall.Signal) {
	s.Helper()
	if err := syscall.Kill(pid, sig); err != nil {
		s.Fatal(err)
	}
}

// ended waits until nobody of the family lives.
func (s *scene) ended(within time.Duration) {
	s.Helper()
	s.until(within, "some of the family live on", func() bool { return !runs(s.pid("far")) && !runs(s.pid("near")) && !runs(s.pid("program")) })
}

func (s *scene) result() (r Result) {
	s.Helper()
	s.tell("wait")
	if first, _ := s.out.Peek(1); string(first) == "e" {
		_, _ = s.out.ReadString('\n')
	}
	if err := json.NewDecoder(s.out).Decode(&r); err != nil {
		s.Fatal(err)
	}
	return r
}

func (s *scene) until(within time.Duration, complaint string, done func() bool) {
	s.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(within); ; <-tick.C {
		late := time.Now().After(deadline) // read first: only an observation made after the deadline proves a miss
		if done() {
			return
		}
		if late {
			s.Fatal(complaint)
		}
	}
}

// runs tells whether a process lives; one that only waits to be collected does not.
func runs(pid int) bool {
	stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

func TestAllDieWithTheHolder(t *testing.T) {
	t.Parallel()
	s := play(t, time.Minute, family+"wait")
	s.started()
	s.signal(s.holder.Process.Pid, syscall.SIGKILL)
	s.ended(5 * time.Second)
}

func TestAllDieWithTheKeeper(t *testing.T) {
	t.Parallel()
	s := play(t, time.Minute, family+"wait", noCgroupEnv+"=1")
	s.started()
	s.signal(s.keeper, syscall.SIGKILL)
	if r := s.result(); !r.Asked {
		t.Errorf("%+v", r)
	}
	s.ended(0)
}

// killBoth stops the holder and the keeper first, so that neither can react to the other's death.
func (s *scene) killBoth() {
	for _, sig := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} {
		s.signal(s.keeper, sig)
		s.signal(s.holder.Process.Pid, sig)
	}
}

func TestProcessGroupDiesWithHolderAndKeeper(t *testing.T) {
	t.Parallel()
	s := play(t, time.Minute, "trap '' HUP TERM; sleep 60 & echo $! > near; wait", noCgroupEnv+"=1")
	s.until(time.Minute, "the program has not started", func() bool { return s.pid("near") > 0 })
	if line, err := s.out.ReadString('\n'); line != "executed\n" { // the keeper has aimed its tripwire
		t.Fatal(line, err)
	}
	s.killBoth()
	s.ended(20 * time.Second)
}

func TestDaemonsDieWithHolderAndKeeper(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	s := play(t, time.Minute, family+"wait")
	testtier.Need(t, s.cgroup, "a writable cgroup v2 hierarchy")
	s.started()
	s.killBoth()
	s.ended(20 * time.Second)
}

func TestAllDieWithTheLease(t *testing.T) { expireWhileStopped(t, 20*time.Second) }

// The deadline holds only if the processes are scheduled within Margin, which an overloaded machine cannot promise.
func TestAllDieInTime(t *testing.T) {
	testtier.System(t)
	expireWhileStopped(t, 0)
}

// expireWhileStopped stops the holder, the keeper or both. The program must be gone within slack of the lease's end.
func expireWhileStopped(t *testing.T, slack time.Duration) {
	for name, stopped := range map[string]func(s *scene) []int{
		"holder": func(s *scene) []int { return []int{s.holder.Process.Pid} },
		"keeper": func(s *scene) []int { return []int{s.keeper} },
		"both":   func(s *scene) []int { return []int{s.holder.Process.Pid, s.keeper} },
		"all":    func(s *scene) []int { return []int{s.holder.Process.Pid, s.keeper, s.pid("program"), s.pid("far")} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const lease = 6 * time.Second // must outlast starting five processes on a busy machine
			s := play(t, lease, "trap '' TERM; "+family+"while :; do wait; done")
			s.started()
			for _, pid := range stopped(s) {
				s.signal(pid, syscall.SIGSTOP)
			}
			s.ended(s.expires + slack - gossip.Clock())
		})
	}
}

// A job that has succeeded must not be recorded as interrupted because its keeper learns of that after an order to
// stop.
func TestExitBeforeStopCounts(t *testing.T) {
	t.Parallel()
	s := play(t, time.Minute, "echo $$ > program; until [ -e finish ]; do sleep 0.05; done")
	s.until(time.Minute, "the program has not started", func() bool { return s.pid("program") > 0 })
	s.signal(s.keeper, syscall.SIGSTOP)
	if err := os.WriteFile(filepath.Join(s.dir, "finish"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.ended(time.Minute)
	s.tell("stop")
	s.signal(s.keeper, syscall.SIGCONT)
	if got := s.result(); got != (Result{}) {
		t.Errorf("%+v", got)
	}
}

// The keeper must not act on an old deadline while the order with the renewal is still unread.
func TestUnreadRenewalCounts(t *testing.T) {
	t.Parallel()
	s := play(t, 6*time.Second, "until [ -e finish ]; do sleep 0.1; done")
	s.tell("renew in memory")
	s.until(time.Minute, "the clock has stopped", func() bool { return gossip.Clock() > s.expires })
	if err := os.WriteFile(filepath.Join(s.dir, "finish"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := s.result(); got != (Result{}) {
		t.Errorf("%+v", got)
	}
}

func TestResults(t *testing.T) {
	for _, tc := range []struct {
		name, script, order string
		want                Result
	}{
		{"well", "exit 0", "", Result{}},
		{"an error", "exit 7", "", Result{Code: 7}},
		{"by a signal", "kill -9 $$", "", Result{Code: 137}},
		{"leaves a daemon", family + "exit 3", "", Result{Code: 3}},
		{"asked", "trap 'exit 5' TERM; " + family + "while :; do wait; done", "stop", Result{Code: 5, Asked: true}},
		{"does not listen", "trap '' TERM; " + family + "while :; do wait; done", "stop", Result{Code: 137, Asked: true}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			s := play(t, time.Minute, tc.script)
			if tc.order != "" {
				s.started()
				s.tell(tc.order)
			}
			if got := s.result(); got != tc.want {
				t.Errorf("%+v, want %+v", got, tc.want)
			}
			s.ended(0)
		})
	}
}
