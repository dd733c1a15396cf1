package rig

import "syscall"

// groupAttributes keeps Ctrl-C from the process, and kills it if this program dies without closing the group.
func groupAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
