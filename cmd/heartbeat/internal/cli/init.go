package cli

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/term"

	"heartbeat/cmd/heartbeat/internal/agent"
	"heartbeat/cmd/heartbeat/internal/base/account"
	"heartbeat/cmd/heartbeat/internal/base/safepath"
	"heartbeat/cmd/heartbeat/internal/cli/setup"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/gossip/transport"
	"heartbeat/gossip/usertext"
)

func (a *app) initCmd() *cli.Command {
	return &cli.Command{
		Name:  "init",
		Usage: "write a secure configuration for this host's systemd service",
		Description: "Run it as root, once per host. It writes " + systemConfigDir + "/agent.yaml and the keyring. Gossip is\n" +
			"encrypted, and local users other than root can only read. On the first host it creates\n" +
			"the key. Once that agent runs, `heartbeat invite` prints the command for the other hosts:\n\n" +
			"  heartbeat init --voters n1,n2,n3\n" +
			"  heartbeat init --join 10.0.0.1:7946 --invite CODE\n\n" +
			"It never replaces a key or a configuration that has been changed. See docs/start/three-hosts.md.",
		Flags: []cli.Flag{
			&cli.StringSliceFlag{Name: "voters", Usage: "on the first host: the `NAMES` of 1, 3 or 5 hosts that vote in leader elections, separated by commas"},
			&cli.StringSliceFlag{Name: "join", Aliases: []string{"j"}, Usage: "on the other hosts: a `SEED` to join through (repeatable)"},
			inviteFlag(),
			&cli.StringFlag{Name: "keyring", Usage: "with --join and no invitation: a copy of the cluster's keyring `FILE`", DefaultText: "standard input"},
			&cli.StringFlag{Name: "name", Aliases: []string{"n"}, Usage: "the `NAME` of this node", DefaultText: "the host name"},
			&cli.StringFlag{Name: "bind", Usage: "the `ADDRESS` or interface for gossip", DefaultText: "all"},
		},
		Action: a.initHost,
	}
}

func (a *app) initHost(ctx context.Context, c *cli.Command) error {
	host := setup.Host{
		ConfigFile: filepath.Join(systemConfigDir, "agent.yaml"), DataDir: systemDataDir,
		Name: c.String("name"), Bind: c.String("bind"),
		Seeds:  usertext.List(strings.Join(c.StringSlice("join"), ",")),
		Voters: usertext.List(strings.Join(c.StringSlice("voters"), ",")),
	}
	joining := c.IsSet("join")
	code, err := inviteCode(c)
	switch {
	case err != nil:
		return err
	case code != nil && !joining:
		return usagef("an invitation needs the --join that `heartbeat invite` printed")
	case code != nil && c.IsSet("keyring"):
		return usagef("give an invitation or --keyring, not both")
	case joining && len(host.Seeds) == 0: // an unset shell variable must not start a second cluster
		return usagef("--join needs the address of a running host")
	case joining && c.IsSet("voters"):
		return usagef("--voters is for the first host only; use heartbeat lead voters to change the voters of a cluster")
	case c.IsSet("voters") && len(host.Voters) == 0:
		return usagef("--voters needs 1, 3 or 5 node names")
	case !joining && c.IsSet("keyring"):
		return usagef("--keyring needs --join: the first host creates a new key")
	}
	settings, err := host.Settings()
	if err != nil {
		return badConfig(err)
	}
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		return usagef("init sets up the systemd service of a Linux host: run it as root")
	}
	if host.Owner, err = account.Lookup(agentUser); err != nil {
		return usagef("%w; install the package, or run: systemd-sysusers heartbeat.conf && systemd-tmpfiles --create heartbeat.conf", err)
	}
	if err := checkBind(settings); err != nil {
		return usagef("--bind: %w", err)
	}
	if code != nil {
		err = a.initByInvitation(ctx, &host, settings, *code)
	} else if host.Keyring, err = a.initKeyring(c, settings); err == nil {
		err = host.Write()
	}
	if errors.Is(err, fs.ErrExist) || errors.Is(err, setup.ErrKeyring) {
		return usagef("%w", err)
	} else if err != nil {
		return err
	}
	if len(host.Voters) > 0 && !slices.Contains(host.Voters, settings.Gossip.Name) {
		a.note("this node is named %s, which is not among the voters; if that is a mistake, edit voters.bootstrap in %s",
			clean(settings.Gossip.Name), host.ConfigFile)
	}
	return a.print(nextSteps(host, agent.Running(host.DataDir)))
}

// issuerTime is how long init waits for a seed that does not answer.
const issuerTime = time.Minute

func (a *app) initByInvitation(ctx context.Context, host *setup.Host, s *config.Settings, code gossip.InvitationCode) error {
	if err := host.CheckNew(); err != nil { // before the code is spent
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, issuerTime)
	defer cancel()
	return agent.Redemption{
		Code: code, Claim: gossip.InvitationClaim{Node: s.Gossip.Name, Ticket: rand.Text()},
		Seeds: host.Seeds, Port: s.Gossip.Port,
		Save: func(g gossip.InvitationGrant) error {
			host.Keyring, _ = json.Marshal(g.Keys) // strings always encode
			host.Cluster = g.Cluster
			return host.Write()
		},
		Waiting: func(err error, _ time.Duration) {
			a.note("%s; trying again", clean(strings.Join(strings.Fields(err.Error()), " ")))
		},
	}.Run(ctx)
}

func (a *app) initKeyring(c *cli.Command, s *config.Settings) ([]byte, error) {
	if !c.IsSet("join") && !agent.HasKeyOfImage(systemDataDir, s.Gossip.Name) {
		// Other hosts may have the generated key already, or get it from the running agent.
		f, err := safepath.Open(filepath.Join(systemDataDir, config.OwnKeyringName))
		if err == nil {
			defer f.Close()
			return usertext.Read(f, maxSecret)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("cannot read the key of this host's cluster: %w", err)
		}
	}
	if !c.IsSet("join") {
		key, err := gossip.GenerateKey(256)
		if err != nil {
			return nil, err
		}
		return json.Marshal([]string{key})
	}
	var data []byte
	var err error
	if path := c.String("keyring"); path != "" && path != fromStdin {
		data, err = usertext.ReadFile(path, maxSecret)
	} else if f, ok := a.stdin.(*os.File); !ok || !term.IsTerminal(int(f.Fd())) {
		data, err = usertext.Read(a.stdin, maxSecret)
	}
	if err != nil {
		return nil, usagef("cannot read the keyring: %w", err)
	}
	if len(data) == 0 {
		return nil, usagef("--join needs the cluster's key: run `heartbeat invite` on a member, or name a copy of its " +
			"keyring with --keyring")
	}
	return data, nil
}

// checkBind fails if the agent would find no address to advertise.
func checkBind(s *config.Settings) error {
	t, err := transport.New(transport.Config{Bind: s.Gossip.Bind, DualStack: !s.Gossip.IPv4Only})
	if err != nil {
		return err
	}
	_, _, err = t.FinalAdvertiseAddr("", 0)
	return errors.Join(err, t.Shutdown())
}

func nextSteps(host setup.Host, running bool) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Wrote %s and %s.\n", host.ConfigFile, host.KeyringFile())
	b.WriteString("\nOpen port 7946 between the hosts for UDP and TCP. Then start the services:\n  systemctl enable --now heartbeat heartbeat-tasks\n")
	if running {
		b.WriteString("\nThe agent is already running. To apply these files, run:\n  systemctl restart heartbeat\n")
	}
	if len(host.Seeds) == 0 {
		b.WriteString("\nTo add a host, install the package there, and run as root the line that this command prints here:\n  heartbeat invite\n")
	}
	if len(host.Voters) > 0 {
		fmt.Fprintf(&b, "\nLeader election begins when %s joined.\n", clean(listed(host.Voters))+map[bool]string{true: " has", false: " have"}[len(host.Voters) == 1])
	}
	return b.String()
}
