package httpapi

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

const hasPeerCredentials = true

func peerCredentials(fd int) *peer {
	cred, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return nil
	}
	return &peer{uid: cred.Uid, pid: int(cred.Pid), groups: append(peerGroups(fd), cred.Gid)}
}

// peerGroups reads SO_PEERGROUPS (Linux 4.13), for which package unix has no wrapper. Unlike /etc/group, it includes
// groups from LDAP and from a unit's SupplementaryGroups.
func peerGroups(fd int) []uint32 {
	for groups := make([]uint32, 32); ; {
		size := uint32(4 * len(groups))
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_PEERGROUPS,
			uintptr(unsafe.Pointer(&groups[0])), uintptr(unsafe.Pointer(&size)), 0)
		switch {
		case errno == 0:
			return groups[:size/4]
		case errno != unix.ERANGE || int(size/4) <= len(groups):
			return nil
		}
		groups = make([]uint32, size/4)
	}
}
