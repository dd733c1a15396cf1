package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
	"golang.org/x/term"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/words"
)

func (a *app) keysCmd() *cli.Command {
	return &cli.Command{
		Name: "keys", Category: categoryAsk,
		Usage: "list, change and rotate the gossip encryption keys",
		Description: "A key is named by its ID, a fingerprint; the key itself is never shown. Each node has\n" +
			"its own keyring. `rotate` changes all of them. `install`, `use` and `remove` change\n" +
			"one node, for a rotation in which the new key does not travel over gossip.",
		Commands: []*cli.Command{
			{
				Name: "list", Usage: "list the installed keys",
				Flags: []cli.Flag{
					formatFlag(formatTable, formatJSON, formatYAML),
					&cli.BoolFlag{Name: "cluster", Usage: "list the keys of every member"},
				},
				Action: a.ask(a.listKeys),
			},
			{
				Name: "rotate", Usage: "replace the key on all members, or resume doing so",
				Description: "Installs a new key on every member, activates it, and removes all other keys. If a\n" +
					"member is down or cannot save its keyring, it stops at a safe point and exits with 1.\n" +
					"Run it again on any node to resume. The new key is encrypted with the old one, so\n" +
					"this does not help against somebody who has the old key and listens.",
				Flags:  []cli.Flag{&cli.BoolFlag{Name: "force", Usage: "skip members that are down; they then need an invitation, or a copy of the keyring"}},
				Action: a.ask(a.rotateKey),
			},
			{
				Name: "install", Usage: "add a key, which then decrypts but does not encrypt yet", ArgsUsage: "[FILE]",
				Description: "The base64 key comes from FILE, or from standard input when FILE is missing or -.\nIt is never an argument, since others could read it in the list of processes,\nand it is not sent in plain HTTP to another host.",
				Action:      a.installKey,
			},
			{
				Name: "use", Usage: "encrypt with an installed key from now on", ArgsUsage: "ID",
				Action: a.ask(a.useKey),
			},
			{
				Name: "remove", Usage: "remove a key that is no longer used", ArgsUsage: "ID",
				Action: a.ask(a.removeKey),
			},
		},
	}
}

func (a *app) rotateKey(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
	r, err := api.RotateKey(ctx, httpapi.RotateRequest{Force: c.Bool("force")})
	if err != nil {
		return err
	}
	var text string
	if r.Resumed {
		text = "resumed an unfinished rotation\n"
	}
	text += fmt.Sprintf("key %s is active on %s\n", clean(r.ID), words.Count(r.Members, "member"))
	if len(r.Retired) > 0 {
		text += "removed " + clean(strings.Join(r.Retired, ", ")) + "\n"
	}
	if len(r.NeedKeyring) > 0 {
		text += "copy this node's keyring file to these hosts or invite them again, or they cannot rejoin: " +
			clean(strings.Join(r.NeedKeyring, ", ")) + "\n"
	}
	return a.print(text)
}

func (a *app) useKey(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
	id := c.Args().First()
	// Afterwards, the members that lack the key could not read the request.
	lacking, unknown := membersWhose(ctx, c, api, func(keys []string) bool { return !slices.Contains(keys, id) })
	if err := api.UseKey(ctx, id); err != nil {
		return err
	}
	if lacking != "" {
		a.note("this key is not installed on %s, which cannot decrypt this node's messages now: install it there, or use the previous key again", lacking)
	}
	if unknown != "" {
		a.note("could not check whether this key is installed on %s", unknown)
	}
	return a.print("key " + id + " is now the primary key\n")
}

func (a *app) removeKey(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
	id := c.Args().First()
	using, _ := membersWhose(ctx, c, api, func(keys []string) bool { return keys[0] == id })
	if err := api.RemoveKey(ctx, id); err != nil {
		return err
	}
	if using != "" {
		a.note("this key is still the primary key of %s, whose messages this node cannot decrypt now: run `heartbeat keys use` there", using)
	}
	return a.print("key " + id + " is removed\n")
}

// membersWhose names the members whose keys match, and those whose keys are not known.
func membersWhose(ctx context.Context, c *cli.Command, api *httpapi.Client, match func(keys []string) bool) (matching, unknown string) {
	cluster, err := api.ClusterKeys(ctx)
	if err != nil {
		return "", "the other members"
	}
	var matches, silent []string
	for _, m := range cluster.Members {
		if len(m.Keys) == 0 {
			silent = append(silent, clean(m.Name))
		} else if match(m.Keys) {
			matches = append(matches, clean(m.Name))
		}
	}
	return strings.Join(matches, ", "), strings.Join(silent, ", ")
}

func (a *app) listClusterKeys(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
	cluster, err := api.ClusterKeys(ctx)
	if err != nil {
		return err
	}
	t := newTable(a.stdout, "MEMBER", "PRIMARY", "OTHER KEYS", "PROBLEM")
	for _, m := range cluster.Members {
		primary, others := "?", "?"
		if len(m.Keys) > 0 {
			primary, others = m.Keys[0], cmp.Or(strings.Join(m.Keys[1:], ","), "-")
		}
		t.add(plain(clean(m.Name)), plain(clean(primary)), plain(clean(others)), plain(clean(m.Problem)))
	}
	return a.show(c.String("format"), cluster, t.sortByName().String())
}

func (a *app) listKeys(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
	if c.Bool("cluster") {
		return a.listClusterKeys(ctx, c, api)
	}
	keys, err := api.Keys(ctx)
	if err != nil {
		return err
	}
	t := newTable(a.stdout, "ID", "BITS", "PRIMARY")
	for _, k := range keys {
		t.add(plain(clean(k.ID)), plain(fmt.Sprint(k.Bits)), plain(yesNo(k.Primary)))
	}
	return a.show(c.String("format"), httpapi.Keys{Keys: keys}, t.String())
}

func (a *app) installKey(ctx context.Context, c *cli.Command) error {
	key, err := a.readKey(c.Args().First())
	if err != nil {
		return usagef("cannot read the key: %w", err)
	}
	if _, err := gossip.ParseKey(key); err != nil {
		return usagef("%w: make one with `heartbeat keygen`", err)
	}
	return a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
		id, err := api.InstallKey(ctx, key)
		if err != nil {
			return err
		}
		return a.print("key " + clean(id) + " is installed; activate it with `heartbeat keys use` once all nodes have it\n")
	})(ctx, c)
}

func (a *app) readKey(path string) (string, error) {
	if path == "" || path == "-" {
		if f, ok := a.stdin.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
			return "", fmt.Errorf("standard input is a terminal: give a FILE, or pipe the key in")
		}
		return readSecretFrom(a.stdin, "standard input")
	}
	if _, err := gossip.ParseKey(path); err == nil {
		if _, err := os.Stat(path); err != nil {
			// Not repeated: it is a secret, which others may have seen by now.
			return "", fmt.Errorf("a key itself was given instead of a file: discard it and make another one")
		}
	}
	return readSecret(path)
}
