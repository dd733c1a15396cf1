package simulator

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
)

// ReplayerName is the executable that replays seeds exactly. It is installed next to heartbeat.
const ReplayerName = "heartbeat-simulator"

// FindReplayer returns the value of Options.Replayer for a heartbeat executable of the given version. It returns ""
// if there is none, and an error too if there is one that cannot be used.
func FindReplayer(ctx context.Context, heartbeat, version string) (string, error) {
	if resolved, err := filepath.EvalSymlinks(heartbeat); err == nil {
		heartbeat = resolved
	}
	path, err := exec.LookPath(filepath.Join(filepath.Dir(heartbeat), ReplayerName))
	if err != nil {
		return "", nil
	}
	out, err := exec.CommandContext(ctx, path, "version").Output()
	if err != nil {
		return "", fmt.Errorf("%s does not start: %w", path, err)
	}
	if its := strings.TrimSpace(string(out)); its != version {
		return "", fmt.Errorf("%s has version %q instead of %q", path, its, version)
	}
	return path, nil
}

// Fingerprint identifies an executable by a prefix of its SHA-256 sum.
func Fingerprint(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return fmt.Sprintf("%x", sum.Sum(nil)[:6]), err
}

// replays reports whether seeds run in the replayer.
func (o Options) replays() bool { return o.Replayer != "" && !o.Engine.RealTime() }

// build names the executable that runs the seeds.
func (o Options) build() string {
	path, _ := os.Executable()
	if o.replays() {
		path = o.Replayer
	} else if len(o.Child) > 0 {
		path = o.Child[0]
	}
	name, _ := builds.LoadOrStore(path, sync.OnceValue(func() string {
		sum, err := Fingerprint(path)
		if err != nil {
			return ""
		}
		return fmt.Sprintf("%s %s, %s/%s", filepath.Base(path), sum, runtime.GOOS, runtime.GOARCH)
	}))
	return name.(func() string)()
}

// builds has a func() string for each path, because a sweep would hash the same file hundreds of times.
var builds sync.Map
