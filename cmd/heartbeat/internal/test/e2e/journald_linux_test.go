//go:build system

package e2e

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// journaldScript runs in namespaces of its own, with a private journald. The agent's only seed does not exist.
const journaldScript = `set -e
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/log
echo 0123456789abcdef0123456789abcdef >/run/machine-id
mount --bind /run/machine-id /etc/machine-id
mkdir -p /run/systemd/journald.conf.d
printf '[Journal]\nStorage=volatile\nReadKMsg=no\nAudit=no\nForwardToWall=no\n' >/run/systemd/journald.conf.d/test.conf
ip link set lo up
/lib/systemd/systemd-journald &
until [ -S /run/systemd/journal/stdout ]; do sleep 0.1; done
systemd-cat -t heartbeat sh -c 'JOURNAL_STREAM=$(stat -L -c %d:%i /proc/self/fd/2) exec "$0" agent --name n1 \
	--bind 127.0.0.1 --join 127.0.0.1:1' "$0" &
until journalctl -q -t heartbeat -p warning | grep -q .; do sleep 0.2; done
journalctl -q -t heartbeat -o cat -p warning
echo ---
journalctl -q -t heartbeat -o cat`

func TestJournalctlShowsWarnings(t *testing.T) {
	testtier.System(t)
	testtier.Need(t, os.Getuid() == 0, "root")
	for _, name := range []string{"unshare", "ip", "systemd-cat", "journalctl"} {
		testtier.NeedProgram(t, name)
	}
	_, err := os.Stat("/etc/machine-id")
	testtier.Need(t, err == nil, "/etc/machine-id")
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, "unshare", "--mount-proc", "--net", "--pid", "--kill-child",
		"sh", "-c", journaldScript, program)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	warnings, all, _ := strings.Cut(string(out), "---\n")
	if err != nil || !strings.Contains(warnings, `{"level":"warn"`) || strings.Contains(warnings, `"level":"info"`) ||
		!strings.Contains(all, `"level":"info"`) || strings.Contains(all, "<4>") {
		t.Errorf("%v:\n%s", err, out)
	}
}
