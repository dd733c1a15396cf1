//go:build darwin || freebsd

package httpapi

import "golang.org/x/sys/unix"

const hasPeerCredentials = true

func peerCredentials(fd int) *peer {
	cred, err := unix.GetsockoptXucred(fd, unix.SOL_LOCAL, unix.LOCAL_PEERCRED)
	if err != nil {
		return nil
	}
	return &peer{uid: cred.Uid, groups: cred.Groups[:cred.Ngroups]}
}
