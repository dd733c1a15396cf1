package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"

	"heartbeat/cmd/heartbeat/internal/base/account"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/discovery/services"
	"heartbeat/gossip/transport"
)

// Check reads every file that an agent with these settings would read, with the permissions of this process. It changes
// no file and leaves the configured ports alone, so it can run beside that agent.
// The error is a *config.Error with all problems.
func Check(s *config.Settings) (services.Files, error) {
	keyringErr := checkKeyring(context.Background(), s)
	_, apiErr := loadSecrets(s)
	files, servicesErr := services.Read(s)
	return files, config.Join(keyringErr, apiErr, servicesErr, missingServicesDir(s, files), checkDataDir(s),
		checkListeners(s), checkAdvertise(context.Background(), s))
}

// missingServicesDir catches a misspelled services.dir. Only the default directory is optional.
func missingServicesDir(s *config.Settings, files services.Files) error {
	if files.Missing == "" || files.Missing == config.DefaultServicesDir {
		return nil
	}
	return s.Blame("services.dir", fmt.Errorf("%s does not exist, so no service files are loaded: create it, or correct the path", files.Missing))
}

// mayBeProvided reports whether data_dir is missing, and a package, a unit or a volume may provide it. None of them
// provides the default in a home directory.
func mayBeProvided(s *config.Settings) bool {
	inHome := s.DefaultDataDir && s.DataDir != config.UnitDataDir
	return !inHome && isMissing(s.DataDir)
}

// CheckNewDataDir reports why this process could not create a data_dir that may be provided later. That does not make
// the settings invalid.
func CheckNewDataDir(s *config.Settings) error {
	if s.DataDir == "" || !mayBeProvided(s) {
		return nil
	}
	if err := probeDataDir(filepath.Clean(s.DataDir)); err != nil {
		return s.Blame("data_dir", dataDirError(s.DataDir, err))
	}
	return nil
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// checkDataDir tests the directories that CheckNewDataDir does not.
func checkDataDir(s *config.Settings) error {
	if s.DataDir == "" || mayBeProvided(s) {
		return nil
	}
	if err := probeDataDir(filepath.Clean(s.DataDir)); err != nil {
		return s.Blame("data_dir", dataDirError(s.DataDir, err))
	}
	if err := checkStateFiles(s.DataDir); err != nil {
		return s.Blame("data_dir", err)
	}
	return nil
}

// probeDataDir tests the directory, or else the nearest parent that exists.
func probeDataDir(path string) error {
	_, err := os.Lstat(path)
	if parent := filepath.Dir(path); errors.Is(err, fs.ErrNotExist) && parent != path {
		if path == config.UnitDataDir && account.Self().Name == unitUser {
			return nil
		}
		return probeDataDir(parent)
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return errors.New("it is not a directory")
	}
	err = probeWritable(path)
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("cannot write to %s: %w", path, failed.Err) // without the probe's random name
	}
	return err
}

// unitUser gets config.UnitDataDir from systemd when that starts docs/heartbeat.service.
const unitUser = "heartbeat"

// checkListeners tries each address with a free port, because a running agent has the configured one.
func checkListeners(s *config.Settings) error {
	var errs []error
	if t, err := transport.New(transport.Config{Bind: s.Gossip.Bind}); err != nil {
		errs = append(errs, explainStart(s, err))
	} else {
		_ = t.Shutdown()
	}
	used := map[string]string{}
	for _, l := range []struct{ key, address string }{
		{"api.address", s.API.Address}, {"api.read_address", s.API.ReadAddress}, {"dns.address", s.DNS.Address},
		{"consul.address", s.Consul.Address},
	} {
		if l.address == "" || l.key != "dns.address" && strings.HasPrefix(l.address, "unix:") {
			continue
		}
		err := tryAddress(l.address)
		if other := used[l.address]; other != "" && !strings.HasSuffix(l.address, ":0") {
			err = fmt.Errorf("%s is also %s", l.address, other)
		}
		if used[l.address] = l.key; err != nil {
			errs = append(errs, s.Blame(l.key, err))
		}
	}
	return config.Join(errs...)
}

func tryAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err == nil {
		_, err = net.LookupPort("tcp", port)
	}
	if err != nil {
		return fmt.Errorf("%q is not host:port: %w", address, err)
	}
	conn, err := net.ListenPacket("udp", net.JoinHostPort(host, "0"))
	if err != nil {
		return fmt.Errorf("cannot listen on %s; use an address of this host: %w", address, err)
	}
	return conn.Close()
}
