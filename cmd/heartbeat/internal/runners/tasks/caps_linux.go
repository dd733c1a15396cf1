package tasks

import (
	"os/exec"

	"golang.org/x/sys/unix"
)

// allowAddresses lets an unprivileged command add addresses and announce them.
func allowAddresses(cmd *exec.Cmd) {
	cmd.SysProcAttr.AmbientCaps = []uintptr{unix.CAP_NET_ADMIN, unix.CAP_NET_RAW}
}
