package browsertest

import (
	"fmt"
	"os"
	"runtime"
	"unsafe"

	"github.com/chromedp/chromedp"
	"golang.org/x/sys/unix"
)

// browserVariable makes a test binary replace itself with the browser at that path.
const browserVariable = "BROWSERTEST_EXEC"

// launch returns the options that start the browser without a view of the host's interfaces.
//
// Chromium aborts its requests with ERR_NETWORK_CHANGED whenever an interface or an address appears, as when another
// test starts a container, and has no flag against that. It learns of the changes on a routing socket, and assumes a
// stable network if it cannot open one. So the test binary runs in between, and forbids such sockets.
func launch(browser string) []chromedp.ExecAllocatorOption {
	return []chromedp.ExecAllocatorOption{chromedp.ExecPath("/proc/self/exe"), chromedp.Env(browserVariable + "=" + browser)}
}

func init() {
	browser := os.Getenv(browserVariable)
	if browser == "" {
		return
	}
	runtime.LockOSThread()                                           // both limits belong to a thread
	_ = unix.Prctl(unix.PR_CAPBSET_DROP, unix.CAP_SYS_NICE, 0, 0, 0) // as root, Chromium would preempt the agents
	err := forbidRoutingSockets()
	if err == nil {
		err = unix.Exec(browser, append([]string{browser}, os.Args[1:]...), os.Environ())
	}
	fmt.Fprintf(os.Stderr, "cannot start %s: %v\n", browser, err)
	os.Exit(1)
}

// forbidRoutingSockets makes socket(AF_NETLINK, _, NETLINK_ROUTE) fail in this thread and the programs that it starts.
func forbidRoutingSockets() error {
	const (
		load    = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		compare = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K // skips Jf instructions if the values differ
		result  = unix.BPF_RET | unix.BPF_K

		number, domain, protocol = 0, 16, 32 // offsets in seccomp_data on a little-endian machine
	)
	filter := []unix.SockFilter{
		{Code: load, K: number}, {Code: compare, K: unix.SYS_SOCKET, Jf: 5},
		{Code: load, K: domain}, {Code: compare, K: unix.AF_NETLINK, Jf: 3},
		{Code: load, K: protocol}, {Code: compare, K: unix.NETLINK_ROUTE, Jf: 1},
		{Code: result, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EAFNOSUPPORT)},
		{Code: result, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(program)))
	if errno != 0 {
		return fmt.Errorf("install a seccomp filter: %w", errno)
	}
	return nil
}
