// Package demo runs a small cluster of real agent processes on this host. It kills one, restarts it and makes another
// leave. A simulated partition and the load by cluster size follow.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator"
	"heartbeat/simulator/report"
)

// Options are what the demo needs from its caller.
type Options struct {
	// Executable is the heartbeat binary that the agents run.
	Executable string
	// Out is where the story goes.
	Out io.Writer
	// Table prints members as the CLI does.
	Table func(io.Writer, *httpapi.Members) error
	// Simulator and Report say how the simulations are run and drawn.
	Simulator simulator.Options
	Report    report.Options
	// Keep leaves the cluster running until ctx ends, and prints commands to
	// try on it.
	Keep bool
}

const clusterSize = 5

// Waits are bounds only; each step goes on as soon as it may.
const (
	joinWait   = 30 * time.Second
	detectWait = 60 * time.Second
)

// Run plays the demo. It ends with an error when a step did not happen, or
// with ctx's when it was interrupted. Either way it ends the agents and removes
// their files.
func Run(ctx context.Context, opts Options) (err error) {
	c, err := newCluster(opts.Executable)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	d := &demo{Options: opts, cluster: c}
	steps := []func(context.Context) error{d.start, d.crash, d.comeBack, d.leave, d.partition, d.load}
	if opts.Keep {
		steps = []func(context.Context) error{d.start, d.keep}
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			if ctx.Err() != nil {
				d.say("interrupted: stopping the agents")
				return ctx.Err()
			}
			return err
		}
	}
	if !opts.Keep {
		fmt.Fprintf(d.Out, "\nTry it yourself: %s demo --keep\n", d.command())
	}
	return nil
}

type demo struct {
	Options
	cluster *cluster
	step    int
}

func (d *demo) title(what string) {
	d.step++
	fmt.Fprintf(d.Out, "\n%d. %s\n", d.step, what)
}

func (d *demo) say(format string, args ...any) { fmt.Fprintf(d.Out, "   "+format+"\n", args...) }

// line prints something that happened, with the time since the step began.
func (d *demo) line(after time.Duration, format string, args ...any) {
	fmt.Fprintf(d.Out, "   %8s  %s\n", seconds(after), fmt.Sprintf(format, args...))
}

func seconds(t time.Duration) string { return fmt.Sprintf("%.2f s", t.Seconds()) }

func (d *demo) start(ctx context.Context) error {
	d.title(fmt.Sprintf("Start %d agents; the others join through n1 as their seed", clusterSize))
	begin := time.Now()
	for i := range clusterSize {
		if _, err := d.cluster.start(ctx, i); err != nil {
			return err
		}
	}
	d.line(time.Since(begin), "n2 to n%d join through n1 at %s", clusterSize, d.cluster.seed)
	if err := d.cluster.waitAll(ctx, joinWait, "all members alive", func(m *httpapi.Members) bool {
		return count(m, "alive") == clusterSize
	}); err != nil {
		return err
	}
	d.line(time.Since(begin), "all %d see each other; this is the view of n3:", clusterSize)
	return d.show(ctx, 2)
}

func (d *demo) crash(ctx context.Context) error {
	victim := d.cluster.agents[3]
	d.title(fmt.Sprintf("Crash: %s (pid %d) gets SIGKILL", victim.name, victim.pid()))
	observers := d.cluster.without(victim)
	watch := d.cluster.watch(ctx, observers, victim.name)
	defer watch.stop()
	begin := time.Now()
	if err := victim.kill(); err != nil {
		return err
	}
	seen := map[string]int{} // by the kind of event
	for seen["failed"] < len(observers) {
		ev, err := watch.next(ctx, detectWait)
		if err != nil {
			waiting := len(observers) - seen["failed"]
			return fmt.Errorf("waiting for %s to be declared failed by %d more agents: %w", victim.name, waiting, err)
		}
		seen[ev.Kind]++
		first, last := seen[ev.Kind] == 1, seen[ev.Kind] == len(observers)
		switch after := time.Since(begin); {
		case ev.Kind == "suspected" && first:
			d.line(after, "%s suspects %s", ev.observer, victim.name)
		case ev.Kind == "suspected" && last:
			d.line(after, "dissemination: all %d know the suspicion", len(observers))
		case ev.Kind == "failed" && first:
			d.line(after, "%s declares %s failed%s", ev.observer, victim.name, saidBy(ev.By))
		}
	}
	d.line(time.Since(begin), "all %d have declared it failed, each on its own", len(observers))
	return nil
}

func saidBy(names []string) string {
	if len(names) == 0 {
		return ""
	}
	names = slices.Sorted(slices.Values(names))
	return " (reported by " + plaintext.Clean(strings.Join(names, ", ")) + ")"
}

func (d *demo) comeBack(ctx context.Context) error {
	victim := d.cluster.agents[3]
	d.title("Restart: " + victim.name + " is started again and rejoins")
	begin := time.Now()
	a, err := d.cluster.start(ctx, 3)
	if err != nil {
		return err
	}
	d.line(time.Since(begin), "%s is back as pid %d", a.name, a.pid())
	if err := d.cluster.waitAll(ctx, joinWait, "all members alive again", func(m *httpapi.Members) bool {
		return count(m, "alive") == clusterSize
	}); err != nil {
		return err
	}
	d.line(time.Since(begin), "all %d see each other again", clusterSize)
	return nil
}

func (d *demo) leave(ctx context.Context) error {
	leaver := d.cluster.agents[4]
	d.title("Leave: " + leaver.name + " leaves gracefully, as on SIGTERM")
	begin := time.Now()
	if err := leaver.terminate(ctx); err != nil {
		return err
	}
	if err := d.cluster.waitAll(ctx, joinWait, leaver.name+" left", func(m *httpapi.Members) bool {
		return count(m, "left") == 1 && count(m, "alive") == clusterSize-1
	}); err != nil {
		return err
	}
	d.line(time.Since(begin), "all others list %s as left, not failed, and tag it as stopped:", leaver.name)
	return d.show(ctx, 2)
}

// command is how a shell starts this program from anywhere, also when it was built
// and not installed.
func (d *demo) command() string {
	name := filepath.Base(d.Executable)
	if found, err := exec.LookPath(name); err == nil && found == d.Executable {
		return name
	}
	return words.ShellQuote(d.Executable)
}

func (d *demo) keep(ctx context.Context) error {
	d.title("The cluster keeps running. Try these in another terminal")
	agents, program := d.cluster.agents, d.command()
	for _, line := range [][2]string{
		{"connect to n1", "export HEARTBEAT_ADDRESS=" + agents[0].api},
		{"list the members as n1 sees them", program + " members"},
		{"watch them live; q quits", program + " members --watch"},
		{"crash n4", fmt.Sprintf("kill -9 %d", agents[3].pid())},
		{"show why n1 declared it failed", program + " why n4"},
		{"show recent and new events", program + " events --last 9"},
		{"show details of n1", program + " info"},
		{"set a tag on n1", program + " tags set role=web"},
		{"make n5 leave", program + " leave --address " + agents[4].api},
	} {
		d.say("%-30s %s", line[0], line[1])
	}
	d.say("Press Ctrl-C to stop the agents and remove their files.")
	<-ctx.Done()
	d.say("stopping the agents")
	return nil
}

func (d *demo) show(ctx context.Context, observer int) error {
	m, err := d.cluster.agents[observer].client.Members(ctx, httpapi.Filter{})
	if err != nil {
		return fmt.Errorf("asking %s for its members: %w", d.cluster.agents[observer].name, err)
	}
	var b strings.Builder
	if err := d.Table(&b, m); err != nil {
		return err
	}
	for line := range strings.Lines(b.String()) {
		fmt.Fprint(d.Out, "      ", line)
	}
	return nil
}

func count(m *httpapi.Members, state string) int {
	n := 0
	for _, member := range m.Members {
		if member.State == state {
			n++
		}
	}
	return n
}
