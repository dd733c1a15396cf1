package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/inject/kernelfault"
)

func (a *app) faultCmd() *cli.Command {
	return &cli.Command{
		Name:  "fault",
		Usage: "inject temporary network faults between hosts or containers",
		Description: "The kernel (nftables) applies faults to the packets that this host, or one network\n" +
			"namespace, receives from the given peers. Senders see no error. Faults require Linux\n" +
			"and root (or CAP_NET_ADMIN); `heartbeat fault doctor` checks what this host\n" +
			"supports. To inject faults into simulated nodes without privileges, use\n" +
			"`heartbeat simulate run`. `heartbeat fault partition` needs only Docker.",
		Commands: []*cli.Command{
			a.faultPartitionCommand(),
			a.faultApplyCommand(),
			a.faultListCommand(),
			a.faultClearCommand(),
			a.faultDoctorCommand(),
			a.faultGateCommand(),
			a.faultHelperCommand(),
		},
	}
}

// namedNamespaces is where `ip netns add NAME` puts the file of a namespace.
const namedNamespaces = "/run/netns"

// namespaceFlags say in which network namespace faults are.
func namespaceFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "netns", Usage: "use the network namespace at `FILE`, or with this name in /run/netns"},
		&cli.IntFlag{Name: "pid", Usage: "use the network namespace of process `PID`"},
	}
}

// inNamespace calls f with a file descriptor of the namespace that the flags
// name; 0 stands for this process's own.
func inNamespace(c *cli.Command, f func(fd int) error) error {
	path := c.String("netns")
	switch pid := c.Int("pid"); {
	case c.IsSet("netns") && c.IsSet("pid"):
		return usagef("--netns and --pid cannot be used together")
	case c.IsSet("pid") && pid <= 0:
		return usagef("invalid --pid %d: it must be positive", pid)
	case c.IsSet("pid"):
		path = "/proc/" + strconv.Itoa(pid) + "/ns/net"
	case c.IsSet("netns") && path == "":
		return usagef("--netns is empty: specify the path or name of a network namespace")
	case path == "":
		return f(0)
	}
	file, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) && !strings.Contains(path, "/") {
		file, err = os.Open(filepath.Join(namedNamespaces, path))
	}
	if errors.Is(err, os.ErrPermission) {
		return usagef("needs root: %w", err)
	}
	if err != nil {
		return usagef("cannot use that network namespace: %w", err)
	}
	defer file.Close()
	return f(int(file.Fd()))
}

// cannotFault gives what package kernelfault reports its exit code, and says
// what to do instead where this machine or this user cannot do it.
func cannotFault(err error) error {
	if !errors.Is(err, kernelfault.ErrUnsupported) {
		return err
	}
	if errors.Is(err, os.ErrPermission) {
		return &failure{code: exitUsage, err: fmt.Errorf("needs root or CAP_NET_ADMIN: %w", err), hint: virtualHint}
	}
	return &failure{code: exitUsage, err: err,
		hint: "run `heartbeat fault doctor` to see what this host supports, or use the virtual engine of `heartbeat simulate run`, which needs no kernel features"}
}

func (a *app) faultListCommand() *cli.Command {
	return &cli.Command{
		Name: "list", Usage: "list the active faults",
		Description: "Lists the faults of all heartbeat processes in the network namespace. A fault whose\n" +
			"process has died is marked, and expires when its time is up. If there is none, or with --containers, it lists\n" +
			"the partitions of `heartbeat fault partition`, and exits with 1 if one no longer holds.",
		Flags:  append(scopeFlags(), formatFlag(formatTable, formatJSON, formatYAML)),
		Action: a.listFaults,
	}
}

func (a *app) listFaults(ctx context.Context, c *cli.Command) error {
	if c.Bool("containers") {
		return a.listPartitions(ctx, c)
	}
	var owned []kernelfault.Owned
	err := inNamespace(c, func(fd int) (err error) {
		owned, err = kernelfault.List(fd)
		return cannotFault(err)
	})
	format := c.String("format")
	partitioned, known := a.hasPartitions(ctx, c)
	hasFaults := slices.ContainsFunc(owned, func(o kernelfault.Owned) bool { return len(o.Faults) > 0 })
	if partitioned && !hasFaults && format == formatTable {
		if err != nil {
			a.note("the host's own faults are not listed: %s", clean(err.Error()))
		}
		return a.listPartitions(ctx, c)
	}
	if partitioned {
		a.note("containers are partitioned: see `heartbeat fault list --containers`")
	}
	if err != nil {
		return err
	}
	if format != formatTable {
		if owned == nil {
			owned = []kernelfault.Owned{}
		}
		return a.document(format, owned)
	}
	t := newTable(a.stdout, "FAULT", "FROM", "EFFECT", "LEFT", "OWNER")
	for _, o := range owned {
		owner := "alive"
		if !o.Alive {
			owner = "dead"
		}
		for _, f := range o.Faults {
			peers := peerList(f.Peers)
			if f.Outbound {
				peers = "here, to " + peers
			}
			t.add(plain(clean(f.ID)), plain(peers), plain(effectText(f.Fault)), plain(timeLeft(f.Remaining)), plain(owner))
		}
	}
	switch {
	case len(t.rows) > 0:
		return a.print(t.String())
	case !known:
		return a.print("this host has no fault of its own; its containers were not checked\n")
	}
	return a.print("no faults\n")
}

func (a *app) faultClearCommand() *cli.Command {
	return &cli.Command{
		Name: "clear", Usage: "remove all faults, including those of other processes",
		ArgsUsage: "[PARTITION]",
		Description: "Removes all that `heartbeat fault list` shows: this host's faults, and the partitions\n" +
			"between its containers. --netns, --pid, --containers or a partition's ID limit that.",
		Flags:  scopeFlags(),
		Action: a.clearFaults,
	}
}

func (a *app) clearFaults(ctx context.Context, c *cli.Command) error {
	if c.Bool("containers") || c.Args().Present() {
		return a.clearPartitions(ctx, c)
	}
	partitioned, _ := a.hasPartitions(ctx, c)
	var healing error
	if partitioned {
		healing = a.clearPartitions(ctx, c)
	}
	return errors.Join(healing, inNamespace(c, func(fd int) error {
		faults, tables, err := kernelfault.Clear(fd)
		if partitioned && errors.Is(err, kernelfault.ErrUnsupported) { // Docker needs no root
			a.note("the host's own faults are not removed: %s", clean(err.Error()))
			return nil
		}
		if err != nil {
			return cannotFault(err)
		}
		if partitioned && faults+tables == 0 {
			return nil
		}
		return a.print(fmt.Sprintf("removed %s and %s\n", words.Count(faults, "fault"), words.Count(tables, "table")))
	}))
}

func (a *app) faultDoctorCommand() *cli.Command {
	return &cli.Command{
		Name: "doctor", Usage: "check which faults this kernel supports",
		Description: "Tests each kernel feature in the given network namespace, or the current one. The\n" +
			"tests leave nothing behind and affect no packets. The exit code is 0 if cut and loss\n" +
			"work, and 2 otherwise.",
		Flags: append(namespaceFlags(), formatFlag(formatTable, formatJSON, formatYAML)),
		Action: func(_ context.Context, c *cli.Command) error {
			return inNamespace(c, func(fd int) error { return a.showCapabilities(c.String("format"), kernelfault.Capabilities(fd)) })
		},
	}
}

// virtualHint is what can be done where faults of the kernel cannot.
const virtualHint = "use the virtual engine of `heartbeat simulate run`, which needs no privileges or kernel features"

// basicFaults are the faults without which hardly any scenario can run, and the
// capabilities that they need.
var basicFaults = []struct {
	name  string
	needs []string
}{{"cut", []string{"nftables"}}, {"loss", []string{"nftables", "numgen"}}}

func (a *app) showCapabilities(format string, list []kernelfault.Capability) error {
	t := newTable(a.stdout, "CAPABILITY", "WORKS", "FOR", "DETAIL")
	for _, c := range list {
		works := styled(styleWorks, yesNo(c.OK))
		t.add(plain(clean(c.Name)), works, plain(clean(c.For)), plain(clean(c.Detail)))
	}
	if err := a.show(format, list, t.String()); err != nil {
		return err
	}
	var missing []string
	for _, f := range basicFaults {
		if slices.ContainsFunc(f.needs, func(name string) bool { return !works(list, name) }) {
			missing = append(missing, f.name)
		}
	}
	switch {
	case len(missing) == 0:
		return nil
	case slices.ContainsFunc(list, func(c kernelfault.Capability) bool { return c.Detail == kernelfault.NotPermitted }):
		return &failure{code: exitUsage, err: errors.New("permission denied: run this command as root or with CAP_NET_ADMIN"), hint: virtualHint}
	}
	return &failure{code: exitUsage, err: errors.New("kernel faults are not supported on this host: missing " + listed(missing)),
		hint: virtualHint}
}

func works(list []kernelfault.Capability, name string) bool {
	return slices.ContainsFunc(list, func(c kernelfault.Capability) bool { return c.Name == name && c.OK })
}
