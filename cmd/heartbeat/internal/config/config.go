// Package config loads the agent's settings from defaults, a YAML file, environment variables and flags, each
// overriding the one before. The profile is resolved first, whatever its source, because the defaults depend on it.
//
// One table (Table) declares every setting. The file's keys, the variable names, the flags, the annotated sample and
// the reference page all derive from it.
//
// Secrets are never settings. Keys and tokens are given only as file paths, because other users of the host can read
// flags and variables. An invitation's code may be there, because it is soon spent.
package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/machine"
	"heartbeat/gossip"
)

// Settings is everything that an agent is started with, after all sources have
// been put together. It is made by Resolve and not changed afterwards.
type Settings struct {
	// Gossip configures the node. Its Logger and its Keyring are not set here.
	Gossip gossip.Config
	// KeepName prefers the node name that is saved in DataDir to the host's name.
	KeepName bool
	// SaveTags keeps tags that were set through the API across restarts.
	SaveTags bool
	// Seeds are the addresses to join through: as gossip.ParseSeed reads them.
	Seeds []string
	// KeyringPath is the file with the encryption keys; empty: no encryption.
	KeyringPath string
	// OwnKeyring says that no setting names KeyringPath, so the founder of a cluster generates the file.
	OwnKeyring bool
	// Invitation is the code with which the agent fetches its cluster's key, or nil. It is not a setting, so it is
	// never shown.
	Invitation *gossip.InvitationCode
	// StateDir is this user's state directory, if a default of these settings is in it or depends on it, and the user
	// can write to it. The system's agent has none.
	StateDir string
	// API is the local HTTP API.
	API API
	// DNS is the name server for services and members.
	DNS DNS
	// Consul is the listener for Consul's discovery API.
	Consul Consul
	// DataDir is where the agent keeps what a restart needs; empty: nowhere.
	DataDir string
	// DefaultDataDir says that no setting names DataDir.
	DefaultDataDir bool
	// ServicesDir has a file for each service of the machine; empty: there are none.
	ServicesDir string
	// Instances are the service definitions in the configuration file itself.
	Instances Section
	// BootstrapVoters are the first Raft voters of a new cluster.
	BootstrapVoters []string
	// Events bounds the event history in DataDir.
	Events Events
	// Leave is how the agent goes.
	Leave Leave
	// Log is how the agent logs.
	Log Log

	origin               map[string]assignment
	noDataDir, noKeyring bool // the setting is none
}

// API says where and for whom the HTTP API answers.
type API struct {
	Address     string // host:port or unix:/path; empty: no API
	TokenFile   string
	TLSCert     string
	TLSKey      string
	TLSClientCA string

	Socket      string // path of a Unix socket in addition to Address; empty: none
	ReadAddress string // serves only metrics and health checks; empty: none

	Read, App, Admin Grants // all empty: no roles
}

// DNS says where and for whom the name server answers.
type DNS struct {
	Address string // host:port; empty: there is none
	Zone    string // without the dot at its end
	TTL     time.Duration
	Allowed []netip.Prefix

	PreferTag string // empty: no zone preference
}

// Consul configures Consul's discovery API.
type Consul struct {
	Address    string // host:port or unix:/path; empty: off
	Datacenter string // in lower case
}

// Events bounds the event history.
type Events struct {
	MaxAge   time.Duration // 0: there is none
	MaxBytes int
}

// Leave says how the agent leaves its cluster.
type Leave struct {
	// Timeout bounds a graceful leave, 100ms to 1m.
	Timeout time.Duration
	Rejoin  Rejoin
}

// Log says how the agent logs.
type Log struct {
	Level  string // trace, debug, info, warn or error
	Format string // auto, console or json
}

// DefaultAPIAddress is where the API listens unless another address is set.
const DefaultAPIAddress = "127.0.0.1:7980"

// DefaultServicesDir is the default of services.dir.
const DefaultServicesDir = "/etc/heartbeat/services"

// DefaultAPISocket is the api.socket that the command line uses, if it exists, when no address is given.
const DefaultAPISocket = "/run/heartbeat/heartbeat.sock"

// Defaults returns the settings of a profile (lan, wan or local) before any
// source has changed them.
func Defaults(profile string) (*Settings, error) {
	g, err := gossip.Profile(profile)
	if err != nil {
		return nil, err
	}
	s := &Settings{Gossip: g, origin: map[string]assignment{}}
	for _, d := range table {
		d.Reset(s, g.Profile)
	}
	s.Gossip.Name = machine.Name()
	return s, nil
}

// Origin says where the value of a setting came from, for people: a file's
// line, a variable, a flag, or "default".
func (s *Settings) Origin(key string) string {
	return cmp.Or(s.origin[key].source, "default")
}

// validate reports everything that does not fit, each with the source of the
// setting that it is about.
func (s *Settings) validate() []Problem {
	var problems []Problem
	add := func(err error) {
		problems = append(problems, s.origin[keyOf(err)].problem(err))
	}
	for _, d := range table {
		if err := d.Check(s); err != nil {
			add(fmt.Errorf("%s: %w", d.Key, err))
		}
	}
	if (s.API.TLSCert == "") != (s.API.TLSKey == "") {
		add(errors.New("api.tls.cert: it must be set together with api.tls.key"))
	}
	if s.API.TLSClientCA != "" && s.API.TLSCert == "" {
		add(errors.New("api.tls.client_ca: it requires api.tls.cert and api.tls.key"))
	}
	for _, l := range []struct{ key, address, example string }{
		{"api.read_address", s.API.ReadAddress, "0.0.0.0:7981"}, {"consul.address", s.Consul.Address, "127.0.0.1:8500"},
	} {
		if l.address == "" || strings.HasPrefix(l.address, "unix:") {
			continue
		}
		if _, port, err := net.SplitHostPort(l.address); err != nil {
			add(fmt.Errorf("%s: %q is not host:port, such as %s", l.key, l.address, l.example))
		} else if l.address == s.API.Address && port != "0" {
			add(fmt.Errorf("%s: it is the same as api.address; choose another port", l.key))
		}
	}
	if socket := s.Consul.Address; strings.HasPrefix(socket, "unix:") &&
		(socket == s.API.Address || socket == s.API.ReadAddress || socket == "unix:"+s.API.Socket) {
		add(errors.New("consul.address: an api setting names the same socket; choose another path"))
	}
	if s.API.Socket != "" && s.API.Address == "unix:"+s.API.Socket {
		add(errors.New("api.socket: it is the same as api.address; remove one of them"))
	}
	g := s.Gossip
	if s.KeyringPath != "" {
		// The file is read by the agent; here it only matters that there is one.
		g.Keyring = new(gossip.Keyring)
	}
	for _, err := range split(g.Validate()) {
		add(err)
	}
	return problems
}

// split takes an error of errors.Join apart.
func split(err error) []error {
	if err == nil {
		return nil
	}
	if list, ok := err.(interface{ Unwrap() []error }); ok {
		return list.Unwrap()
	}
	return []error{err}
}

// keyOf returns the key that an error of a check begins with, or "".
func keyOf(err error) string {
	head, _, _ := strings.Cut(err.Error(), ":")
	head, _, _ = strings.Cut(head, ",")
	if _, ok := Lookup(head); ok {
		return head
	}
	return ""
}

// Changed lists the settings that differ in next.
func (s *Settings) Changed(next *Settings) []Setting {
	var changed []Setting
	for _, d := range table {
		if d.Get(s) != d.Get(next) {
			changed = append(changed, d)
		}
	}
	return changed
}

// Blame wraps an error about the value of a setting (a file that it names, an
// address that cannot be used) as an *Error that says where the value came
// from.
func (s *Settings) Blame(key string, err error) error {
	return &Error{Problems: []Problem{s.origin[key].problem(fmt.Errorf("%s: %w", key, explainDenied(err)))}}
}
