// Package setup writes the files of a new host, for heartbeat init.
package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"heartbeat/cmd/heartbeat/internal/agent"
	"heartbeat/cmd/heartbeat/internal/base/account"
	"heartbeat/cmd/heartbeat/internal/base/safepath"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/runners/tasks"
	"heartbeat/gossip"
	"heartbeat/gossip/diskfile/atomicfile"
)

// ErrKeyring is the error for a Keyring that the agent would refuse.
var ErrKeyring = errors.New("the input is not a keyring")

// Host describes the files to write.
type Host struct {
	ConfigFile, DataDir string
	Owner               account.Account // the agent's user

	Name, Bind    string // empty: the default
	Cluster       string
	Seeds, Voters []string
	Keyring       []byte
}

// KeyringFile is in the data directory, because the agent rewrites it during a key rotation.
func (h *Host) KeyringFile() string { return filepath.Join(h.DataDir, "keyring.json") }

// Settings validates the fields that become settings.
func (h *Host) Settings() (*config.Settings, error) {
	flags := []config.Flag{
		{Name: "--name", Key: "node.name", Value: h.Name},
		{Name: "--bind", Key: "network.bind", Value: h.Bind},
		{Name: "--join", Key: "cluster.seeds", Value: strings.Join(h.Seeds, ",")},
		{Name: "--voters", Key: "voters.bootstrap", Value: strings.Join(h.Voters, ",")},
	}
	return config.Resolve(config.Sources{Flags: slices.DeleteFunc(flags, func(f config.Flag) bool { return f.Value == "" })})
}

// Write creates the files. An error that matches fs.ErrExist means that the host is already set up. After any error
// nothing has changed. The configuration is written last, so that an agent never starts with half of the files.
func (h *Host) Write() (err error) {
	if err := h.CheckNew(); err != nil {
		return err
	}
	if err := checkKeyring(h.Keyring); err != nil {
		return err
	}
	var created []string
	defer func() {
		for _, path := range created {
			if err != nil {
				err = errors.Join(err, os.Remove(path))
			}
		}
	}()
	if err := h.createForAgent(h.KeyringFile(), h.Keyring); errors.Is(err, fs.ErrExist) {
		return h.keyringExists()
	} else if err != nil {
		return err
	}
	created = append(created, h.KeyringFile())
	if len(h.Voters) > 0 {
		permit := filepath.Join(h.DataDir, agent.BootstrapPermit)
		if err := h.createForAgent(permit, nil); err == nil {
			created = append(created, permit)
		} else if !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	if err := safepath.WriteFile(h.ConfigFile, []byte(h.configText()), 0o644); err != nil {
		return fmt.Errorf("cannot write the configuration: %w", err)
	}
	return nil
}

// CheckNew returns the errors of Write that are known beforehand.
func (h *Host) CheckNew() error {
	if err := h.checkUnconfigured(); err != nil {
		return err
	}
	if _, err := os.Stat(h.DataDir); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s does not exist: run systemd-tmpfiles --create heartbeat.conf", h.DataDir)
	}
	if _, err := os.Lstat(h.KeyringFile()); err == nil {
		return h.keyringExists()
	}
	return nil
}

func (h *Host) keyringExists() error {
	return refusal(h.KeyringFile() + " already exists and was not changed. If this host does not need that key, move the file away and try again")
}

type refusal string

func (r refusal) Error() string        { return string(r) }
func (r refusal) Is(target error) bool { return target == fs.ErrExist }

// checkUnconfigured accepts a missing file, and one with no more than the package's settings.
func (h *Host) checkUnconfigured() error {
	info, err := os.Lstat(h.ConfigFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.Mode().IsRegular() {
		if s, err := config.Resolve(config.Sources{File: h.ConfigFile}); err == nil && s.Instances.File == "" &&
			!slices.ContainsFunc(config.Table(), func(d config.Setting) bool { return d.Key != "leave.rejoin" && s.Origin(d.Key) != "default" }) {
			return nil
		}
	}
	return refusal(h.ConfigFile + " has already been configured and was not changed. Edit it, or move it away to start again")
}

func checkKeyring(data []byte) error {
	var keys []string
	if json.Unmarshal(data, &keys) != nil || len(keys) == 0 { // the decoder's error may quote a key
		return fmt.Errorf("%w, which is a JSON list of keys", ErrKeyring)
	}
	if _, err := gossip.NewKeyring(keys[0], keys[1:]...); err != nil {
		return fmt.Errorf("%w: %w", ErrKeyring, err)
	}
	return nil
}

// createForAgent creates a private file atomically. It sets the owner through the descriptor, because the agent's user
// owns the directory and could swap a path for a link to any other file.
func (h *Host) createForAgent(path string, data []byte) error {
	f, err := os.CreateTemp(h.DataDir, ".init.*")
	if err == nil {
		defer os.Remove(f.Name())
		_, err = f.Write(data)
		err = errors.Join(err, f.Chown(int(h.Owner.UID), int(h.Owner.GID)), f.Sync(), f.Close())
	}
	if err == nil {
		err = os.Link(f.Name(), path)
	}
	if err == nil {
		if err = atomicfile.SyncDir(h.DataDir); err != nil {
			err = errors.Join(err, os.Remove(path))
		}
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}

func (h *Host) configText() string {
	var b strings.Builder
	b.WriteString("# Written by heartbeat init. heartbeat config sample explains every setting. After a change, run:\n" +
		"#   heartbeat config check " + h.ConfigFile + " && systemctl reload heartbeat\n\n")
	write := func(given bool, comment, section, key string, value any) {
		if given {
			text, _ := json.Marshal(value) // strings always encode, and JSON is YAML
			fmt.Fprintf(&b, "%s%s:\n  %s: %s\n", comment, section, key, text)
		}
	}
	write(h.Name != "", "", "node", "name", h.Name)
	write(h.Bind != "", "", "network", "bind", h.Bind)
	write(len(h.Seeds) > 0, "", "cluster", "seeds", h.Seeds)
	if h.Cluster != "" { // only an invitation brings it, so it follows the seeds
		name, _ := json.Marshal(h.Cluster)
		fmt.Fprintf(&b, "  name: %s\n", name)
	}
	write(len(h.Voters) > 0, "# Used once. Change the voters later with heartbeat lead voters.\n", "voters", "bootstrap", h.Voters)
	fmt.Fprintf(&b, `data_dir: %s
encryption:
  keyring: %s
leave:
  rejoin: true # after a restart, also join through the members known before

# Root is admin on the socket. Declared tasks and members of the group have the app role. Other local users can only read.
api:
  socket: %s
  roles:
    read: [local]
    app: ["group:%s"]
`, h.DataDir, h.KeyringFile(), config.DefaultAPISocket, tasks.AppGroup)
	return b.String()
}
