package ui

import "syscall"

// apart keeps the Ctrl-C that ends this process from ending the browser.
func apart() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}
