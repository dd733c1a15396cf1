package usertext

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
)

// containerSecrets is where Docker mounts a container's secrets.
const containerSecrets = "/run/secrets"

// CheckPrivate refuses a secret file that other users can access. The file must have mode 0600 or less. On a read-only
// mount, such as a Kubernetes Secret, it may also belong to root and have mode 0640 or less. A container's
// secret may have any mode: Swarm gives it 0444, and Compose that of the host's file, and only the container sees it.
func CheckPrivate(path string, info fs.FileInfo) error {
	mode := info.Mode().Perm()
	switch {
	case mode&0o077 == 0, runtime.GOOS == "windows": // where modes do not say who may read
		return nil
	case !ReadOnlyMount(path):
		return fmt.Errorf("%s can be read by others (mode %04o): run chmod 600 on it", path, mode)
	case mode&0o037 == 0 && OwnedByRoot(info), filepath.Dir(path) == containerSecrets:
		return nil
	}
	return fmt.Errorf("%s can be read by others (mode %04o): mount it with mode 0600, or owned by root with mode 0640 "+
		"or less (in Kubernetes, defaultMode: 0440 and an fsGroup)", path, mode)
}
