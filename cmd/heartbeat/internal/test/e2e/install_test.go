//go:build unix

package e2e

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"heartbeat/cmd/heartbeat/internal/cli"
	"heartbeat/simulator/testtier"
)

// installer runs what `make install` and `make uninstall` run.
func installer(t *testing.T, action, home string, env ...string) (string, error) {
	t.Helper()
	cmd := exec.Command("scripts/package/install.sh", action, program)
	cmd.Dir = "../../../../.."
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + home}, env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// filesBelow lists the files in a folder, by their path in it.
func filesBelow(t *testing.T, root string) []string {
	t.Helper()
	var files []string
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name, err := filepath.Rel(root, path)
		files = append(files, name)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// An ordinary user gets a program that runs, completion, a unit of their own and
// a configuration that the program takes, and is rid of all but the latter.
func TestInstallInAHome(t *testing.T) {
	home := t.TempDir()
	out, err := installer(t, "install", home, "PREFIX=~/.local/")
	if err != nil {
		t.Fatalf("install: %v\n%s", err, out)
	}
	wantIn(t, out, "installed "+home+"/.local/bin/heartbeat\n", "see "+home+"/.local/share/systemd/user/heartbeat.service\n", "export PATH="+home+"/.local/bin:$PATH")
	want := []string{
		".config/heartbeat/agent.yaml",
		".local/bin/heartbeat",
		".local/share/bash-completion/completions/heartbeat",
		".local/share/fish/vendor_completions.d/heartbeat.fish",
		".local/share/heartbeat/agent.yaml",
		".local/share/man/man1/heartbeat.1",
		".local/share/systemd/user/heartbeat.service",
		".local/share/zsh/site-functions/_heartbeat",
	}
	const doc = ".local/share/doc/heartbeat/"
	for _, page := range filesBelow(t, "../../../../../docs") {
		if _, err := os.Stat(filepath.Join(home, doc, page)); err != nil && filepath.Ext(page) == ".md" {
			t.Errorf("a guide is missing: %v", err)
		}
	}
	checkManPage(t, filepath.Join(home, want[5]))
	got := slices.DeleteFunc(filesBelow(t, home), func(name string) bool {
		return strings.HasPrefix(name, doc) || name == ".local/bin/heartbeat-simulator" // only `make build` has one
	})
	if !slices.Equal(got, want) {
		t.Errorf("installed are %q, want %q", got, want)
	}
	config := filepath.Join(home, want[0])
	if out, err := exec.Command(filepath.Join(home, want[1]), "config", "check", config).CombinedOutput(); err != nil {
		t.Errorf("the configuration is refused: %v\n%s", err, out)
	}
	for _, name := range []string{want[0], want[4], want[6]} {
		text, err := os.ReadFile(filepath.Join(home, name))
		if err != nil {
			t.Fatal(err)
		}
		for _, foreign := range []string{"/usr/local", "/etc/", "/var/"} {
			if strings.Contains(string(text), foreign) {
				t.Errorf("%s speaks of %s, where nothing was installed:\n%s", name, foreign, text)
			}
		}
	}

	written := []byte("node: {name: mine}\n")
	if err := os.WriteFile(config, written, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, action := range []string{"install", "uninstall"} {
		if out, err := installer(t, action, home, "PREFIX="+home+"/.local"); err != nil {
			t.Fatalf("%s: %v\n%s", action, err, out)
		}
		if got, err := os.ReadFile(config); err != nil || string(got) != string(written) {
			t.Errorf("after %s the configuration is %q (%v)", action, got, err)
		}
	}
	if got := filesBelow(t, home); !slices.Equal(got, want[:1]) {
		t.Errorf("left are %q", got)
	}
}

// checkManPage requires a section for every command, and every flag.
func checkManPage(t *testing.T, file string) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	page := strings.ReplaceAll(string(data), `\-`, "-")
	var want []string
	for _, command := range cli.Definition().VisibleCommands() {
		want = append(want, ".SS heartbeat "+command.Name+"\n")
		flags := command.VisibleFlags()
		for _, sub := range command.VisibleCommands() {
			line := ".SS heartbeat " + command.Name + " " + sub.Name + "\n"
			if sub.Description == "" { // its usage is below its command
				line = "\n\\&heartbeat " + command.Name + " " + sub.Name
			}
			want = append(want, line)
			flags = append(flags, sub.VisibleFlags()...)
		}
		for _, flag := range flags {
			want = append(want, "-"+flag.Names()[0])
		}
	}
	if missing := slices.DeleteFunc(want, func(part string) bool { return strings.Contains(page, part) }); len(missing) > 0 {
		t.Errorf("the man page lacks %q", missing)
	}
}

// A folder for packages gets the files of the machine's agent, and nothing is
// left of them.
func TestInstallForTheMachine(t *testing.T) {
	home, dest := t.TempDir(), t.TempDir()
	if out, err := installer(t, "install", home, "DESTDIR="+dest, "PREFIX=/usr"); err != nil {
		t.Fatalf("install: %v\n%s", err, out)
	}
	unit, err := os.ReadFile(filepath.Join(dest, "usr/lib/systemd/system/heartbeat.service"))
	if err != nil {
		t.Fatal(err)
	}
	wantIn(t, string(unit), "ExecStart=/usr/bin/heartbeat agent --config /etc/heartbeat/agent.yaml\n")
	if out, err := installer(t, "uninstall", home, "DESTDIR="+dest, "PREFIX=/usr"); err != nil {
		t.Fatalf("uninstall: %v\n%s", err, out)
	}
	if got := filesBelow(t, dest); len(got) > 0 {
		t.Errorf("left are %q", got)
	}
	if got := filesBelow(t, home); len(got) > 0 {
		t.Errorf("the home got %q", got)
	}
}

func TestInstallRefuses(t *testing.T) {
	home := t.TempDir()
	for _, tc := range []struct{ prefix, want string }{
		{"local", "is not an absolute path"},
		{"/opt/two words", "use letters, digits"},
		{"/home/somebody/.local", "run it as that user"},
	} {
		out, err := installer(t, "install", home, "DESTDIR="+t.TempDir(), "PREFIX="+tc.prefix)
		if err == nil {
			t.Errorf("PREFIX=%s is taken", tc.prefix)
		}
		wantIn(t, out, tc.want)
	}
}

// macOS has neither `install -D` nor long options.
func TestInstallWithBSDTools(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	home, tools := t.TempDir(), t.TempDir()
	for _, name := range []string{"install", "rmdir"} {
		path, err := exec.LookPath(name)
		if err != nil {
			t.Fatal(err)
		}
		script := "#!/bin/sh\nfor a; do case $a in -D* | --?*) exit 64 ;; esac; done\nexec " + path + ` "$@"`
		if err := writeExecutable(filepath.Join(tools, name), []byte(script)); err != nil {
			t.Fatal(err)
		}
	}
	for _, action := range []string{"install", "uninstall"} {
		if out, err := installer(t, action, home, "PREFIX=~/.local", "PATH="+tools+":"+os.Getenv("PATH")); err != nil {
			t.Fatalf("%s: %v\n%s", action, err, out)
		}
	}
}

// Browsers block an embedded script whose line ends differ from those of its hash.
func TestWindowsCheckoutKeepsLineEnds(t *testing.T) {
	root := repository(t)
	if exec.Command("git", "-C", root, "rev-parse", "HEAD").Run() != nil {
		t.Skip("this is no Git checkout")
	}
	const page = "HEAD:cmd/heartbeat/internal/diagnosis/ui/page.html"
	out, err := exec.Command("git", "-C", root, "-c", "core.autocrlf=true", "cat-file", "--filters", page).Output()
	if err != nil || slices.Contains(out, '\r') {
		t.Errorf("Git for Windows checks the page out with CRLF (%v)", err)
	}
}
