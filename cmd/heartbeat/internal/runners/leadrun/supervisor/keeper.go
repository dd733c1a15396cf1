//go:build unix

package supervisor

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/cmd/heartbeat/internal/base/childproc"
	"heartbeat/cmd/heartbeat/internal/runners/leadrun/until"
	"heartbeat/gossip"
)

// The keeper gets orders from one file and writes reports to the other. It only holds the third open: see cgroup.
const (
	ordersFile = 3
	resultFile = 4
	watchFile  = 5
)

// report is a message to the holder: one when the program has been executed, and one with its Result.
type report struct {
	Result *Result
}

// order is a change of what the keeper was told. Its Lease is whole or zero.
type order struct {
	Lease
	Stop bool // ask the program to end
	Kill bool // end it at once
}

// Main is the keeper. It returns when nothing of the program is left.
func Main(command []string) error {
	// The program dies with the thread that has started it, which is this one.
	runtime.LockOSThread()
	// Whoever ends a group, a session or a service ends the keeper last: it has the holder for that, and its file of orders.
	signal.Reset(unix.SIGINT, unix.SIGTERM)
	signal.Notify(make(chan os.Signal, 1), unix.SIGINT, unix.SIGTERM, unix.SIGHUP, unix.SIGPIPE, unix.SIGTSTP)
	unix.CloseOnExec(ordersFile)
	unix.CloseOnExec(resultFile)
	unix.CloseOnExec(watchFile)
	orders, result := os.NewFile(ordersFile, "orders"), os.NewFile(resultFile, "result")
	if orders == nil || result == nil || len(command) == 0 {
		return errors.New("this command is internal to `heartbeat lead run`")
	}
	in := json.NewDecoder(orders)
	var first order
	if err := in.Decode(&first); err != nil {
		return fmt.Errorf("`heartbeat lead run` exited before it sent the lease: %w", err)
	}
	k := &keeper{Lease: first.Lease, name: command[0]}
	out := json.NewEncoder(result)
	if err := k.run(command, in, out); err != nil {
		k.result.Problem = err.Error()
	}
	_ = out.Encode(report{&k.result}) // the holder may be gone
	return nil
}

type keeper struct {
	sentence
	killer
	program int // its process; 0 before it was started
	exited  bool
	shared  *until.Lease // may be nil
	alarm   *Alarm
	result  Result
}

func (k *keeper) run(command []string, in *json.Decoder, out *json.Encoder) (err error) {
	if err := adopt(); err != nil {
		return err
	}
	if k.alarm, err = NewAlarm(); err != nil {
		return err
	}
	k.shared, _ = until.Open(os.Getenv(until.Variable)) // without it, the orders alone bring the renewals
	wire, err := newTripwire()
	if err != nil {
		return err
	}
	if do, next := k.decide(); do != wait {
		k.result.TooLate = true
		return nil
	} else if err := k.alarm.Set(next); err != nil {
		return err
	}
	program := exec.Command(command[0], command[1:]...)
	program.SysProcAttr = childproc.Attr()
	program.Stdin, program.Stdout, program.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := program.Start(); err != nil {
		return err
	}
	k.program = program.Process.Pid
	wire.aim(k.program)
	_ = out.Encode(report{}) // the holder may be gone
	return k.watch(orders(in), children(k.program))
}

// watch goes on until nothing of the program is left.
func (k *keeper) watch(orders <-chan order, ended <-chan syscall.WaitStatus) error {
	for {
		select {
		case o, holds := <-orders:
			if !holds {
				orders = nil // the holder is gone
				o.Kill = true
			}
			if o.Until >= k.Until {
				k.Lease = o.Lease
			}
			if o.Stop && k.asked == 0 {
				k.ask()
			}
			k.now = k.now || o.Kill
		case status, more := <-ended:
			if !more {
				return nil
			}
			k.exited, k.result.Code = true, status.ExitStatus()
			if status.Signaled() {
				k.result.Code = 128 + int(status.Signal())
			}
			if k.asked == 0 {
				k.ask() // what it has left running
			}
		case <-k.alarm.C:
		}
		do, next := k.decide()
		switch do {
		case ask:
			k.ask()
		case kill:
			k.interrupt()
			next = k.kill(k.program)
		}
		if err := k.alarm.Set(next); err != nil {
			k.kill(k.program)
			return err
		}
	}
}

// decide is due by the newest lease. After a slow start or a stall, renewals may still wait among the orders.
func (k *keeper) decide() (measure, time.Duration) {
	if k.shared != nil {
		k.Until = max(k.Until, k.shared.Until())
	}
	return k.due(gossip.Clock())
}

// interrupt notes that the program is about to be signaled. One that has already exited keeps its own result, even if
// this process was stalled and has not seen that yet.
func (k *keeper) interrupt() {
	k.result.Asked = k.result.Asked || !k.exited && !exited(k.program)
}

func (k *keeper) ask() {
	k.interrupt()
	k.asked = gossip.Clock()
	signalAll(k.program, unix.SIGTERM)
	signalAll(k.program, unix.SIGCONT) // who is stopped cannot hear
}

// orders reads what the holder says. It is closed when the holder has ended.
func orders(in *json.Decoder) <-chan order {
	c := make(chan order)
	go func() {
		defer close(c)
		for {
			var o order
			if err := in.Decode(&o); err != nil {
				return
			}
			c <- o
		}
	}()
	return c
}

// children collects all children of this process, for it also gets those whose parents have ended. It tells how the program ended, and is closed when none is left.
func children(program int) <-chan syscall.WaitStatus {
	c := make(chan syscall.WaitStatus)
	go func() {
		defer close(c)
		for {
			var status syscall.WaitStatus
			pid, err := syscall.Wait4(-1, &status, 0, nil)
			switch {
			case pid == program:
				c <- status
			case errors.Is(err, unix.ECHILD):
				return
			}
		}
	}()
	return c
}
