package main

// processEdits let one bubble run several simulated processes. A goroutine or timer function belongs to the process
// that started it. The edits have no effect until a program calls EnterProcess.
//
// The entry points are methods of runtime.Func. A program finds them by a type assertion, and so also compiles with the
// stock runtime:
//
//	NewProcess(resume *int64, disk func(fd int, offset int64, size int) error) any
//	EnterProcess(process any) (previous any)
//
// A process does not run before *resume, in Unix nanoseconds. On Linux, disk is called before each write to a file,
// with the offset -1 if the call has none. It is also called in place of each sync, with the size -1.
var processEdits = []edit{
	{"runtime/runtime2.go", "\tbubble  *synctestBubble\n", "\tbubble  *synctestBubble; sim *simProcess\n"},
	{"runtime/proc.go", "\tgp.bubble = nil\n", "\tgp.bubble = nil; gp.sim = nil\n"},
	{"runtime/proc.go", "newg.bubble = callergp.bubble\n", "newg.bubble = callergp.bubble; newg.sim = callergp.sim\n"},
	// A goroutine that was woken for a mutex runs on, because all processes share some of the library's mutexes.
	{"runtime/proc.go", "\tmcall(park_m)\n}\n", "\tmcall(park_m); " +
		"if gp.sim != nil && reason.isIdleInSynctest() && reason != waitReasonSyncMutexLock { simGate() }\n}; " +
		"type simProcess struct { resume *int64; disk simDisk }; type simDisk = func(int, int64, int) error; " +
		"func (*Func) NewProcess(resume *int64, disk simDisk) any { return &simProcess{resume, disk} }; " +
		// Time must pass while the holder of a mutex is paused, or waits for its disk.
		"func (*Func) EnterProcess(p any) any { idle := &isIdleInSynctest; idle[waitReasonSyncMutexLock] = true; " +
		"idle[waitReasonSyncRWMutexLock] = true; idle[waitReasonSyncRWMutexRLock] = true; " +
		"gp := getg(); old := gp.sim; gp.sim, _ = p.(*simProcess); return old }; " +
		"func simGate() { gp := getg(); if d := *gp.sim.resume - gp.bubble.now; d > 0 { timeSleep(d) } }; " +
		"type simCall struct { p *simProcess; f func() }; func (c simCall) Run() { getg().sim = c.p; simGate(); c.f() }; " +
		"func SimBind(f func()) (simCall, bool) { p := getg().sim; return simCall{p, f}, p != nil }; " +
		"func SimDisk(fd int, offset int64, size int) (bool, error) { " +
		"if p := getg().sim; p != nil { return true, p.disk(fd, offset, size) }; return false, nil }\n"},
	{"time/sleep.go", "\t\"unsafe\"\n", "\t\"runtime\"; \"unsafe\"\n"},
	prepend("time/sleep.go", "func AfterFunc(d Duration, f func()) *Timer {",
		"if call, ok := runtime.SimBind(f); ok { f = func() { call.Run() } }"), // or it would be a system goroutine
	{"syscall/syscall_unix.go", "\nfunc Read(",
		"\nfunc simSync(fd int) (bool, error) { return runtime.SimDisk(fd, 0, -1) }; func Read("},
	prepend("syscall/syscall_unix.go", "func Write(fd int, p []byte) (n int, err error) {", "const offset = -1; "+beforeWrite),
	prepend("syscall/syscall_unix.go", "func Pwrite(fd int, p []byte, offset int64) (n int, err error) {", beforeWrite),
	prepend("syscall/zsyscall_linux_amd64.go", "func Fsync(fd int) (err error) {", beforeSync),
	prepend("syscall/zsyscall_linux_amd64.go", "func Fdatasync(fd int) (err error) {", beforeSync),
	prepend("syscall/zsyscall_linux_arm64.go", "func Fsync(fd int) (err error) {", beforeSync),
	prepend("syscall/zsyscall_linux_arm64.go", "func Fdatasync(fd int) (err error) {", beforeSync),
}

const (
	beforeWrite = "if fd > 2 { if _, err := runtime.SimDisk(fd, offset, len(p)); err != nil { return -1, err } }"
	beforeSync  = "if simulated, err := simSync(fd); simulated { return err }"
)

// prepend adds a statement at the start of a function.
func prepend(file, signature, statement string) edit {
	return edit{file, signature + "\n", signature + " " + statement + "\n"}
}
