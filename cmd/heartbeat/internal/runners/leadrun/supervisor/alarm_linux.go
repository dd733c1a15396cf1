package supervisor

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"heartbeat/gossip"
)

// Alarm rings at a moment of gossip.Clock. It is a timer of the kernel that sends SIGCONT: so it counts while the machine sleeps, which Go's timers do not, and it wakes this
// process also when somebody has stopped it.
type Alarm struct {
	C     <-chan os.Signal // may ring too early
	timer int32
}

// sigevent is struct sigevent of the kernel: 64 bytes.
type sigevent struct {
	value          uintptr
	signal, notify int32
	_              [64 - unsafe.Sizeof(uintptr(0)) - 8]byte
}

// NewAlarm makes one that is not set. This process gets SIGCONT for itself from then on.
func NewAlarm() (*Alarm, error) {
	c := make(chan os.Signal, 1)
	signal.Notify(c, unix.SIGCONT)
	a := &Alarm{C: c}
	event := sigevent{signal: int32(unix.SIGCONT)} // notify 0 is SIGEV_SIGNAL
	if _, _, errno := syscall.Syscall(unix.SYS_TIMER_CREATE, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&event)), uintptr(unsafe.Pointer(&a.timer))); errno != 0 {
		return nil, fmt.Errorf("cannot create a timer that counts while the host sleeps: timer_create: %w", errno)
	}
	return a, nil
}

// Set replaces the moment at which it rings; one that has passed rings at once.
func (a *Alarm) Set(at time.Duration) error {
	// The timer counts in this time namespace, and gossip.Clock outside it. A pause between the readings rings it
	// early.
	var local unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &local); err != nil {
		return fmt.Errorf("cannot read the clock: %w", err)
	}
	at += time.Duration(local.Nano()) - gossip.Clock()
	const absolute = 1                                                     // TIMER_ABSTIME
	when := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(max(at, 1)))} // 0 would disarm it
	if _, _, errno := syscall.Syscall6(unix.SYS_TIMER_SETTIME, uintptr(a.timer), absolute, uintptr(unsafe.Pointer(&when)), 0, 0, 0); errno != 0 {
		return fmt.Errorf("cannot set the timer that stops the command: timer_settime: %w", errno)
	}
	return nil
}
