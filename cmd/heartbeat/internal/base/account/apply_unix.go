//go:build unix

package account

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// Apply makes the command run as the user.
func (a Account) Apply(cmd *exec.Cmd) error {
	if a.IsSelf() {
		return nil
	}
	if os.Geteuid() != 0 {
		return fmt.Errorf("only root can run a command as user %s", a.Name)
	}
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Credential = &syscall.Credential{Uid: a.UID, Gid: a.GID, Groups: a.Groups}
	return nil
}
