//go:build !linux

package tasks

import "os/exec"

func allowAddresses(*exec.Cmd) {}
