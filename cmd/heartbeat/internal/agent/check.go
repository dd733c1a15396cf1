package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/services"
	"heartbeat/gossip"
)

// Check reads every file that an agent with these settings would read, with the permissions of this process. It binds
// and writes nothing, so it can run beside that agent. The error is a *config.Error with all problems.
func Check(s *config.Settings) (services.Files, error) {
	_, keyringErr := loadKeyring(s)
	_, apiErr := loadSecrets(s)
	files, servicesErr := services.Read(s)
	errs := []error{
		keyringErr, apiErr, servicesErr, missingServicesDir(s, files), checkDataDir(s),
		checkListenAddress(s, "dns.address", s.DNS.Address),
	}
	if apiErr == nil && !strings.HasPrefix(s.API.Address, "unix:") {
		errs = append(errs, checkListenAddress(s, "api.address", s.API.Address))
	}
	if !strings.HasPrefix(s.API.ReadAddress, "unix:") {
		errs = append(errs, checkListenAddress(s, "api.read_address", s.API.ReadAddress))
	}
	return files, config.Join(errs...)
}

// loadKeyring returns nil if encryption is off.
func loadKeyring(s *config.Settings) (*gossip.Keyring, error) {
	if s.KeyringPath == "" {
		return nil, nil
	}
	ring, err := gossip.LoadKeyring(s.KeyringPath)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w; copy the file from another node, or make the cluster's first one with heartbeat keygen --keyring FILE", err)
	}
	if err != nil {
		return nil, s.Blame("encryption.keyring", err)
	}
	return ring, nil
}

// missingServicesDir catches a misspelled services.dir. Only the default directory is optional.
func missingServicesDir(s *config.Settings, files services.Files) error {
	if files.Missing == "" || files.Missing == config.DefaultServicesDir {
		return nil
	}
	return s.Blame("services.dir", fmt.Errorf("%s does not exist, so no service files are loaded: create it, or correct the path", files.Missing))
}

// checkDataDir accepts a directory that is missing: the agent or its unit creates it.
func checkDataDir(s *config.Settings) error {
	if s.DataDir == "" {
		return nil
	}
	info, err := os.Stat(s.DataDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err == nil && !info.IsDir():
		err = errors.New("it is not a directory")
	case err == nil:
		err = mayWrite(s.DataDir)
	}
	if err != nil {
		return s.Blame("data_dir", dataDirError(s.DataDir, err))
	}
	return nil
}

func checkListenAddress(s *config.Settings, key, address string) error {
	if address == "" {
		return nil
	}
	_, port, err := net.SplitHostPort(address)
	if err == nil {
		_, err = net.LookupPort("tcp", port)
	}
	if err != nil {
		return s.Blame(key, fmt.Errorf("%q is not host:port: %w", address, err))
	}
	return nil
}
