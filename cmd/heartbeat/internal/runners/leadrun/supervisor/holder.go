//go:build unix

package supervisor

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/cmd/heartbeat/internal/runners/leadrun/until"
	"heartbeat/gossip"
)

// Run is a program under a keeper, as the holder of the lead sees it. It is made by Start.
type Run struct {
	// Uncontained is why the program has no cgroup, or nil.
	Uncontained error

	name   string // of the program
	keeper *exec.Cmd
	orders *os.File
	result *os.File
	late   *time.Timer // when the keeper itself is ended
	margin time.Duration
	cgroup *cgroup // may be nil

	mu     sync.Mutex
	shared *until.Shared // nil without a lease, and after Wait
}

// helpers are the children that this process has started and not yet waited for. Any other child is an orphan.
var helpers = struct {
	sync.Mutex
	pids map[int]bool
}{pids: map[int]bool{}}

func startHelper(cmd *exec.Cmd) error {
	helpers.Lock()
	defer helpers.Unlock()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // it outlives this process, so there is no Pdeathsig
	err := cmd.Start()
	if err == nil {
		helpers.pids[cmd.Process.Pid] = true
	}
	return err
}

func waitHelper(cmd *exec.Cmd) {
	_ = cmd.Wait() // its exit status adds nothing
	helpers.Lock()
	defer helpers.Unlock()
	delete(helpers.pids, cmd.Process.Pid)
}

// Start runs a program under a lease. The environment is that of this process and env. This process must start all its
// children this way, because any other is taken for an orphan of a killed keeper.
func Start(lease Lease, command, env []string, stdin, stdout, stderr *os.File) (_ *Run, err error) {
	r := &Run{name: command[0], margin: lease.Margin()}
	defer func() {
		if err != nil {
			r.close()
			err = fmt.Errorf("cannot start the supervisor: %w", err)
		}
	}()
	if err := adopt(); err != nil {
		return nil, err
	}
	self, err := program()
	if err != nil {
		return nil, err
	}
	var in, out, watch *os.File
	defer func() { _, _, _ = in.Close(), out.Close(), watch.Close() }()
	if in, r.orders, err = os.Pipe(); err != nil {
		return nil, err
	}
	if r.result, out, err = os.Pipe(); err != nil {
		return nil, err
	}
	path := ""
	if lease.Length > 0 {
		if r.shared, err = until.Share(); err != nil {
			return nil, err
		}
		r.shared.Set(lease.Until, lease.Length)
		path = r.shared.Path()
		r.cgroup, watch, r.Uncontained = newCgroup()
	}
	r.keeper = exec.Command(self, append([]string{"lead", Verb, "--"}, command...)...)
	r.keeper.Args[0] = os.Args[0]
	r.keeper.Env = append(append(os.Environ(), env...), until.Variable+"="+path)
	r.keeper.Stdin, r.keeper.Stdout, r.keeper.Stderr = stdin, stdout, stderr
	r.keeper.ExtraFiles = []*os.File{in, out, watch}
	if err := startHelper(r.keeper); err != nil {
		return nil, err
	}
	if r.cgroup != nil { // the keeper starts nothing before its first order
		r.Uncontained = r.cgroup.add(r.keeper.Process.Pid)
	}
	r.late = time.AfterFunc(tooLate(lease), func() { _ = r.keeper.Process.Kill() })
	r.tell(order{Lease: lease})
	return r, nil
}

// Renew replaces the lease by one that ends no earlier.
func (r *Run) Renew(lease Lease) {
	r.margin = lease.Margin()
	r.late.Reset(tooLate(lease))
	r.mu.Lock()
	if r.shared != nil {
		r.shared.Set(lease.Until, lease.Length)
	}
	r.mu.Unlock()
	r.tell(order{Lease: lease})
}

// Lingers is Result.Lingers while the program runs.
func (r *Run) Lingers() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.shared == nil {
		return 0
	}
	return r.shared.Lingers()
}

// Stop asks the program to end, and kills it when it has not after the grace of its lease.
func (r *Run) Stop() { r.tell(order{Stop: true}) }

// Kill ends the program at once.
func (r *Run) Kill() {
	r.late.Reset(r.margin)
	r.tell(order{Kill: true})
}

// Wait returns once nothing of the program is left. It calls executed when the program has really been started.
func (r *Run) Wait(executed func()) Result {
	var last report
	var err error
	for in := json.NewDecoder(r.result); err == nil && last.Result == nil; {
		if err = in.Decode(&last); err == nil && last.Result == nil {
			executed()
		}
	}
	waitHelper(r.keeper)
	r.late.Stop()
	if err != nil {
		endOrphans(r.name)
		last.Result = &Result{Code: 128 + int(unix.SIGKILL), Asked: true}
	}
	last.Result.Lingers = r.close()
	return *last.Result
}

func (r *Run) close() (lingers time.Duration) {
	_ = errors.Join(r.orders.Close(), r.result.Close())
	if r.cgroup != nil {
		r.cgroup.remove()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.shared != nil {
		lingers, r.shared = r.shared.Close(), nil
	}
	return lingers
}

// tell writes an order, and wakes a paused keeper, which would otherwise delay a handover until its own deadline.
func (r *Run) tell(o order) {
	_ = r.orders.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
	_ = json.NewEncoder(r.orders).Encode(o) // when the keeper is gone, Wait finds out
	_ = r.keeper.Process.Signal(unix.SIGCONT)
}

// tooLate is when the keeper should have ended the program.
func tooLate(l Lease) time.Duration { return l.Until - l.Margin()/2 - gossip.Clock() }

// endOrphans ends what a killed keeper has left.
func endOrphans(name string) {
	k := killer{name: name}
	for next := k.kill(0); k.left > 0; next = k.kill(0) {
		<-time.After(next - gossip.Clock())
	}
}
