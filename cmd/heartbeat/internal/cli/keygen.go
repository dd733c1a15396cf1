package cli

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/safepath"
	"heartbeat/gossip"
	"heartbeat/gossip/diskfile/atomicfile"
	"heartbeat/gossip/httpapi"
)

func (a *app) keygenCmd() *cli.Command {
	return &cli.Command{
		Name:  "keygen",
		Usage: "generate an encryption key or an API token",
		Description: "Prints a base64 key, unless you name output files. Those must not exist yet, and are\n" +
			"created readable only by their owner. All nodes of a cluster need the same key: copy the\n" +
			"keyring file to each one and set encryption.keyring.",
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "bits", Value: 256, Usage: "key length in bits, `N`: 128, 192 or 256"},
			&cli.StringFlag{Name: "out", Usage: "write only the key to a new `FILE`, for `heartbeat keys install`"},
			&cli.StringFlag{Name: "keyring", Usage: "write a new keyring `FILE` for the agent"},
			&cli.StringFlag{Name: "token", Usage: "write a random token to a new `FILE` for the API (api.token_file, --token-file)"},
			&cli.StringSliceFlag{Name: "token-for", Usage: "also write a copy of the token for another user: `UID:GID:FILE` (as root, repeatable)"},
			&cli.BoolFlag{Name: "if-missing", Usage: "keep files that already exist, and succeed"},
		},
		Action: a.keygen,
	}
}

func (a *app) keygen(_ context.Context, c *cli.Command) error {
	out, keyring, token := c.String("out"), c.String("keyring"), c.String("token")
	if out != "" && keyring != "" {
		return usagef("--out and --keyring cannot be combined")
	}
	copies, err := parseCopies(c.StringSlice("token-for"))
	switch {
	case err != nil:
		return err
	case len(copies) > 0 && token == "":
		return usagef("--token-for needs --token: name the token to copy")
	}
	key, err := gossip.GenerateKey(c.Int("bits"))
	if err != nil {
		return usagef("--bits: %w", err)
	}
	if out == "" && keyring == "" && token == "" {
		return a.print(key + "\n")
	}
	for _, f := range []struct {
		path, what string
		write      func(path string) error
	}{
		{out, "an encryption key", func(path string) error { return writeNew(path, key+"\n") }},
		{keyring, "a keyring", func(path string) error { _, err := gossip.CreateKeyring(path, key); return err }},
		{token, "a token", func(path string) error { return writeNew(path, rand.Text()+"\n") }},
	} {
		if f.path == "" {
			continue
		}
		if err := a.writeSecret(f.path, f.what, c.Bool("if-missing"), f.write); err != nil {
			return err
		}
	}
	return a.copyToken(token, copies)
}

// tokenCopy is a file with the token for another user. One file would not do:
// a token that more than its owner can read is refused.
type tokenCopy struct {
	uid, gid int
	path     string
}

func parseCopies(words []string) ([]tokenCopy, error) {
	var copies []tokenCopy
	for _, word := range words {
		parts := strings.SplitN(word, ":", 3)
		if len(parts) < 3 || parts[2] == "" {
			return nil, usagef("--token-for %s: it takes UID:GID:FILE, such as 65532:65532:/secrets/token", word)
		}
		uid, err := strconv.ParseUint(parts[0], 10, 31)
		gid, err2 := strconv.ParseUint(parts[1], 10, 31)
		if err != nil || err2 != nil {
			return nil, usagef("--token-for %s: the user and the group are numbers, as in 65532:65532:/secrets/token", word)
		}
		copies = append(copies, tokenCopy{int(uid), int(gid), parts[2]})
	}
	return copies, nil
}

// copyToken writes the copies, over those of before: they are nobody's only
// ones.
func (a *app) copyToken(from string, copies []tokenCopy) error {
	if len(copies) == 0 {
		return nil
	}
	if _, err := httpapi.ReadTokenFile(from); err != nil {
		return err
	}
	// Another user may own the token, and have replaced it with a link to a secret of root's.
	in, err := safepath.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	token, err := readSecretFrom(in, from)
	if err != nil {
		return err
	}
	for _, f := range copies {
		if err := f.write(token + "\n"); err != nil {
			return fmt.Errorf("cannot write a copy of the token for user %d: %w", f.uid, err)
		}
		if err := a.print(fmt.Sprintf("wrote the token to %s for user %d\n", f.path, f.uid)); err != nil {
			return err
		}
	}
	return nil
}

func (a *app) writeSecret(path, what string, ifMissing bool, write func(string) error) error {
	err := write(path)
	switch {
	case err == nil:
		return a.print("wrote " + what + " to " + path + "\n")
	case errors.Is(err, fs.ErrExist) && ifMissing:
		return a.print(path + " already exists and was not changed\n")
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("%s already exists and may be in use, so it was not changed; choose another name, or pass --if-missing", path)
	}
	return fmt.Errorf("cannot write %s: %w", what, err)
}

// writeNew creates a file for its owner alone. A file that is there already is
// left as it is.
func writeNew(path, text string) error { return atomicfile.Create(path, []byte(text), 0o600) }

// write replaces the copy. Its directory may be the other user's, so the owner is set through the descriptor.
func (c tokenCopy) write(text string) error {
	file, err := safepath.Resolve(c.path)
	if err != nil {
		return err
	}
	defer file.Close()
	return file.WriteAs([]byte(text), 0o600, func(f *os.File) error { return f.Chown(c.uid, c.gid) })
}
