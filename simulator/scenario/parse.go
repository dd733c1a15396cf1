package scenario

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"

	"heartbeat/gossip/usertext"
)

// Options are what a caller knows and this package does not.
type Options struct {
	// CheckSetting says what is wrong with a setting of the nodes, such as probe.interval, or nil. Without it
	// every setting is taken as it is.
	CheckSetting func(key, value string) error
	// Detectors are the names allowed for cluster.detector. Empty means verdicts alone.
	Detectors []string
	// Encryption is the value of cluster.encryption in a file without that key.
	Encryption bool
}

// checks are the options as a scenario keeps them.
type checks struct {
	setting   func(key, value string) error
	detectors []string
}

// Parse reads a scenario. The name stands for the file in errors, which are [Errors]: all there is to say
// about the file at once, each with its line.
func Parse(name string, data []byte, opts Options) (*Scenario, error) {
	s := defaults()
	s.Cluster.Encryption = opts.Encryption
	s.pos = positions{}
	s.check = checks{setting: opts.CheckSetting, detectors: opts.Detectors}
	if len(s.check.detectors) == 0 {
		s.check.detectors = []string{s.Cluster.Detector}
	}
	p := &problems{source: name, pos: s.pos}
	if root := parseYAML(data, p); root != nil {
		d := &decoder{problems: p, zones: &s.Zones, size: clusterSize(root)}
		d.value("", root, reflect.ValueOf(&s).Elem())
		s.setAsideRemovedSettings()
		if d.sized {
			s.sized = sizedFile{name: name, root: root}
		}
		s.validate(p)
	}
	if err := p.err(); err != nil {
		return nil, err
	}
	return &s, nil
}

// SetsEncryption reports whether the file or an override gives cluster.encryption.
func (s *Scenario) SetsEncryption() bool {
	_, given := s.pos["cluster.encryption"]
	return given
}

// Read returns the text of the built-in scenario of that name, or else of the file at that path, and the name for it in
// errors. A file that is called like a built-in scenario is reached as ./name.
func Read(nameOrPath string) (name string, data []byte, err error) {
	if b, ok := builtin(nameOrPath); ok {
		return nameOrPath + ".yaml", b.Data, nil
	}
	data, err = usertext.ReadFile(nameOrPath, MaxFileSize)
	if errors.Is(err, os.ErrNotExist) && !strings.ContainsAny(nameOrPath, "./\\") {
		return "", nil, fmt.Errorf("no built-in scenario or file is named %q; %s", nameOrPath, suggestBuiltins(nameOrPath))
	}
	if err != nil {
		return "", nil, fmt.Errorf("read the scenario: %w", err)
	}
	return nameOrPath, data, nil
}
