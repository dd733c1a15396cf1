package account

import (
	"errors"
	"os/exec"
)

// Apply makes the command run as the user.
func (Account) Apply(*exec.Cmd) error {
	return errors.New("running a command as another user is not supported on Windows")
}
