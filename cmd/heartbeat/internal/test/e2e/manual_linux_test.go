package e2e

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// TestManual types the examples of each page into a shell, unchanged and in order. Each page has its own network and
// process namespaces, so the default ports are free and nothing outlives the test.
//
//   - Every command of a ```sh block must succeed.
//   - A ```console block has commands after "$ ", which must succeed and print the lines shown, if any. A command with
//     output is repeated until it matches, as a reader would wait. See outputPattern for what may differ.
//   - A block after <!-- NAME --> is saved as the file NAME, and one after <!-- not run: REASON --> is skipped.
func TestManual(t *testing.T) {
	testtier.System(t)
	testtier.Need(t, os.Getuid() == 0, "root")
	for _, name := range []string{"bash", "ip", "curl"} {
		testtier.NeedProgram(t, name)
	}
	t.Parallel()
	for page, needsCluster := range map[string]bool{
		"README.md":                  false,
		"docs/simulate/scenarios.md": false,
		"docs/start/migrate.md":      false,
		"docs/features/consul.md":    false,
		"docs/operate/cluster.md":    true,
		"docs/operate/security.md":   true,
		"docs/operate/monitoring.md": true,
		"docs/features/lead.md":      true,
		"docs/features/sessions.md":  true,
		"docs/reference/api.md":      true,
		"docs/features/services.md":  true,
		"docs/features/tasks.md":     true,
		"docs/operate/diagnose.md":   true,
		"docs/start/containers.md":   true,
	} {
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			if page == "docs/features/services.md" {
				testtier.NeedProgram(t, "python3")
			}
			var steps []manualStep
			switch page {
			case "README.md":
				steps = readmeSteps(t)
			case "docs/start/containers.md": // all of its examples need stand-ins
			default:
				steps = manualSteps(t, page)
			}
			if needsCluster { // start the README's agents, and list them
				steps = append(manualSteps(t, "README.md")[:2], steps...)
			}
			sh := newReaderShell(t)
			for _, step := range steps {
				sh.follow(step)
			}
			switch page {
			case "docs/features/lead.md":
				runLeadCommands(sh)
			case "docs/features/tasks.md":
				checkShopTasks(sh)
			case "docs/start/containers.md":
				checkContainerCommands(sh)
			}
		})
	}
}

// readmeSteps expects the output that the README's first screen shows where its example runs that command.
func readmeSteps(t *testing.T) []manualStep {
	command, output, _ := strings.Cut(guideRecipe(t, "../README.md", "# heartbeat"), "\n")
	steps := manualSteps(t, "README.md")
	i := slices.IndexFunc(steps, func(s manualStep) bool { return strings.HasPrefix("$ "+s.command, command) })
	if i < 0 {
		t.Fatalf("no example of the README runs %q", command)
	}
	return slices.Insert(steps, i+1, manualStep{steps[i].command, strings.TrimSpace(output)})
}

// runLeadCommands runs the blocks of docs/features/lead.md that need the reader's own programs and a second interface.
func runLeadCommands(sh *readerShell) {
	sh.follow(manualStep{command: `for pid in $(jobs -l | awk '/lead run/ {print $2}'); do kill $pid; wait $pid || true; done
		printf '#!/bin/sh\necho "$0" "$@" >>ran\nexec sleep 3600\n' | tee worker >serve
		printf '#!/bin/sh\necho "$0" "$@" >>ran\n' | tee notify >nightly
		chmod +x worker serve notify nightly
		ip link add eth1 type veth peer name switch1 && ip link set eth1 up && ip link set switch1 up`})
	page, err := os.ReadFile(filepath.Join(repository(sh.t), "docs/features/lead.md"))
	if err != nil {
		sh.t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?m)^```text\n(?:0 2 [* ]+)?(.*)\n```$").FindAllSubmatch(page, -1) {
		sh.follow(manualStep{command: strings.Replace(string(block[1]), "/usr/local/bin/", "./", 1) + " &"})
	}
	sh.follow(manualStep{"LC_ALL=C sort -u ran | grep -v read-only", "./nightly ./notify up ./serve ./worker"})
	sh.follow(manualStep{"ip -brief address | sort", "eth0... 10.0.0.9/24 fd00::9/64 ... eth1... 192.0.2.9/24 ..."})
}

// checkShopTasks validates the declarations of docs/features/tasks.md, with the template of docs/features/traffic.md.
// Only the reader's user, programs and nginx directory are replaced.
func checkShopTasks(sh *readerShell) {
	t := sh.t
	tasks := pageFile(t, "features/tasks.md", "shop.yaml", "user: shop", "user: root", "/etc/nginx/conf.d", t.TempDir(),
		"/srv/shop/mailer", "/bin/true", "/srv/shop/report", "/bin/true", "/srv/shop/release-cart", "/bin/true",
		"/usr/local/bin/replace-host", "/bin/true", "[nginx,", "[/bin/true,")
	sh.follow(manualStep{command: fmt.Sprintf(`install -d -m 755 shop && install -m 644 %q %q shop
		heartbeat config check /dev/null --tasks shop 2>notes`, tasks, pageFile(t, "features/traffic.md", "web.tmpl"))})
	sh.follow(manualStep{"grep ignored notes || echo none", "none"})
}

// checkContainerCommands types the Docker and Kubernetes blocks of docs/start/containers.md with stand-ins for
// docker and kubectl. They check that each service, manifest and Secret exists, and run the commands
// meant for a container against n1.
func checkContainerCommands(sh *readerShell) {
	t := sh.t
	sh.follow(manualStep{command: fmt.Sprintf("checkout=%q", repository(t)) + `
		manifest=$checkout/docs/kubernetes/statefulset.yaml
		docker() {
			case "$1 $2" in
			"compose up" | "compose down") ;;
			"compose kill") grep -q "^  $3:" "$checkout/docker-compose.yml" ;;
			"compose exec") grep -q "^  $3:" "$checkout/docker-compose.yml" && "${@:4}" ;;
			*) false ;;
			esac
		}
		kubectl() {
			case "$*" in
			"create secret generic $4 --from-file=keyring.json")
				test -s keyring.json && grep -q "secretName: $4," "$manifest" ;;
			"apply -f $3") test "$checkout/$3" = "$manifest" ;;
			"exec heartbeat-0 -c heartbeat -- /heartbeat "*)
				heartbeat $(echo "${*:7}" | sed 's/heartbeat-0/n1/; s/heartbeat-1/n2/; s/heartbeat-2/n3/') ;;
			*) false ;;
			esac
		}
		mkdir containers && cd containers`})
	for _, section := range []string{"## Docker and docker-compose", "## Kubernetes"} {
		sh.follow(manualStep{command: guideRecipe(t, "start/containers.md", section)})
	}
}

// manualStep is shell input from a page, and the output that the page shows for it.
type manualStep struct{ command, output string }

func manualSteps(t *testing.T, page string) []manualStep {
	text, err := os.ReadFile(filepath.Join(repository(t), page))
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?ms)^(?:<!-- ([^\n]*) -->\n)?```(\\w*)\n(.*?)^```$")
	command := regexp.MustCompile(`^(?:.*\\\n)*.*`)
	var steps []manualStep
	for _, block := range blocks.FindAllStringSubmatch(string(text), -1) {
		switch note, language, body := block[1], block[2], block[3]; {
		case strings.HasPrefix(note, "not run: "):
		case note != "" && !strings.Contains(note, " "):
			steps = append(steps, manualStep{command: fmt.Sprintf("cat >%s <<'END'\n%sEND", note, body)})
		case language == "sh":
			steps = append(steps, manualStep{command: body})
		case language == "console":
			for _, part := range strings.Split("\n"+body, "\n$ ")[1:] {
				typed := command.FindString(part)
				steps = append(steps, manualStep{typed, strings.TrimSpace(part[len(typed):])})
			}
		case language == "":
			t.Errorf("%s has a block without a language, which would not be run:\n%s", page, body)
		}
	}
	if len(steps) == 0 {
		t.Fatalf("%s has no example", page)
	}
	return steps
}

// outputPattern matches whole output. "..." stands for any text. Spacing, ages, times, fencing tokens and measured
// values may differ; so may the node that suspects another. Other names, addresses, states and counts may not.
//
// An age does not match "now". Otherwise the README's kill could overtake the gossip about its victim's join, which
// then counts as a refutation.
func outputPattern(shown string) *regexp.Regexp {
	variable := regexp.MustCompile(`^([\d-]+T[\d:.]+Z,?|\d\d:\d\d:[\d.]+|\d{10,}|[+\[]?\d+\.\d+[s,]?)$`)
	shown = regexp.MustCompile(`\d+s ago`).ReplaceAllString(shown, "AGE ")
	shown = regexp.MustCompile(`n\d+ suspects`).ReplaceAllString(shown, "n... suspects")
	var words []string
	for word := range strings.FieldsSeq(shown) {
		switch {
		case word == "AGE":
			word = `[\w.]+ ago`
		case variable.MatchString(word):
			word = `\S*\d\S*`
		default:
			word = strings.ReplaceAll(regexp.QuoteMeta(word), `\.\.\.`, `.*`)
		}
		words = append(words, word)
	}
	return regexp.MustCompile(`(?s)^\s*` + strings.Join(words, `\s*`) + `\s*$`)
}

// readerShell is a shell on a host with the program installed, an empty home directory and an interface eth0.
type readerShell struct {
	t        *testing.T
	input    io.Writer
	statuses *bufio.Scanner
}

func newReaderShell(t *testing.T) *readerShell {
	home, bin := t.TempDir(), t.TempDir()
	if err := os.Chmod(home, 0o755); err != nil { // whatever the umask: the task runner refuses a writable path
		t.Fatal(err)
	}
	if err := os.Symlink(program, filepath.Join(bin, "heartbeat")); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	cmd := exec.CommandContext(ctx, "bash")
	cmd.Dir, cmd.Env = home, []string{"HOME=" + home, "TMPDIR=" + home, "PATH=" + bin + ":" + os.Getenv("PATH")}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		Unshareflags: syscall.CLONE_NEWNS, // unlike Cloneflags, this also makes the mounts private
	}
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	statuses, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cancel(); _ = cmd.Wait() })
	err = cmd.Start()
	testtier.Need(t, err == nil, fmt.Sprintf("namespaces (%v)", err))
	sh := &readerShell{t, input, bufio.NewScanner(statuses)}
	sh.follow(manualStep{command: `trap 'failed=$?' ERR
		mount -t proc proc /proc
		ip link add eth0 type veth peer name switch
		for link in lo eth0 switch; do ip link set $link up; done`})
	return sh
}

// run returns "0", or the exit status of the last command that failed.
func (sh *readerShell) run(command, outputFile string) string {
	fmt.Fprintf(sh.input, "failed=; {\n%s\n} </dev/null >%q 2>&1; echo ${failed:-$?}\n", command, outputFile)
	if !sh.statuses.Scan() {
		sh.t.Fatalf("the shell exited or timed out in:\n%s", command)
	}
	return sh.statuses.Text()
}

func (sh *readerShell) follow(step manualStep) {
	file := filepath.Join(sh.t.TempDir(), "output")
	background := strings.HasSuffix(step.command, "&")
	status := sh.run(step.command, file)
	for deadline := time.Now().Add(time.Minute); ; {
		got, err := os.ReadFile(file)
		if err != nil {
			sh.t.Fatal(err)
		}
		if status == "0" && (step.output == "" || outputPattern(step.output).Match(got)) {
			return
		}
		if step.output == "" || time.Now().After(deadline) {
			sh.t.Fatalf("$ %s\nexit status %s, output:\n%s\nthe page shows:\n%s", step.command, status, got, step.output)
		}
		wait(sh.t.Context(), 300*time.Millisecond)
		if !background {
			status = sh.run(step.command, file)
		}
	}
}
