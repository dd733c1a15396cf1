//go:build system

package e2e

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/creack/pty"
)

// commandCleansUpAfterCtrlC types Ctrl-C during a command whose cleanup takes a while, and would die of SIGTERM.
func (p *busyboxes) commandCleansUpAfterCtrlC() {
	const script = `trap 'sleep 1; touch "$0"; exit' INT; echo began; while :; do sleep 0.1; done`
	for name, input := range map[string]io.Reader{"the terminal": nil, "a pipe": strings.NewReader("")} {
		cleaned := filepath.Join(p.t.TempDir(), "cleaned")
		argv := append(p.command("partition @a @b -- sh -c"), script, cleaned)
		cmd, out := exec.CommandContext(p.t.Context(), argv[0], argv[1:]...), new(syncBuffer)
		cmd.Env, cmd.Stdin, cmd.SysProcAttr = append(os.Environ(), p.env...), input, &syscall.SysProcAttr{Ctty: 1}
		terminal, err := pty.Start(cmd)
		if err != nil {
			p.t.Fatal(err)
		}
		defer terminal.Close()
		go func() { _, _ = io.Copy(out, terminal) }()
		awaitMatch(p.t, out, "began")
		_, _ = terminal.WriteString("\x03")
		code := exitCode(cmd.Wait())
		if _, err := os.Stat(cleaned); err != nil || code != 130 {
			p.t.Errorf("with input from %s: exit code %d, %v\n%s", name, code, err, out.String())
		}
	}
}

func (p *busyboxes) notesPublishedPorts() {
	name, port := p.name+"published", freePorts(p.t)+"0"
	p.docker("run", "-d", "--pull=never", "--name", name, "--network", p.name+"-4", "-p", "127.0.0.1:"+port+":80", p.name, "/busybox", "httpd", "-f")
	defer p.docker("rm", "--force", name)
	p.fails("partition @published @a -- false", 1, "note: published ports ("+port+") are not cut off")
}
