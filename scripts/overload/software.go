//go:build linux

package main

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"regexp"
	"strings"

	"heartbeat/scripts/internal/rig"
)

const keyringPath = rig.Scratch + "/keyring"

// key encrypts the gossip of all clusters.
var key = make([]byte, 32)

func writeKeyring() error {
	rand.Read(key)
	return os.WriteFile(keyringPath, fmt.Appendf(nil, "[%q]", base64.StdEncoding.EncodeToString(key)), 0o600)
}

// software is a program under test. Its views are read from its logs, because queries would add to its load.
type software struct {
	command    func(h, seed *host) []string
	stateFlag  string          // takes the path at which an agent saves its members
	needsState bool            // even without -state
	retag      func() []string // the command that changes a tag of the local agent
	// event matches a change of the view. The first group is empty if a member was removed; the second is its name.
	event *regexp.Regexp
}

// heartbeat returns that binary as a program under test.
func heartbeat(binary string) software {
	return software{
		command: func(h, seed *host) []string {
			return append([]string{
				binary, "agent", "--name", h.name, "--bind", h.ip.String(), "--join", seed.ip.String(),
				"--keyring", keyringPath,
			}, strings.Fields(*agentFlags)...)
		},
		stateFlag: "--data-dir",
		retag:     func() []string { return []string{binary, "tags", "set", "role=primary"} },
		event:     regexp.MustCompile(`"event":"(?:(joined|recovered)|failed|left)".*?"member":"(\w+)"`),
	}
}

var serf = software{
	command: func(h, seed *host) []string {
		return []string{
			*serfPath, "agent", "-node", h.name, "-bind", h.ip.String(), "-retry-join", seed.ip.String(),
			"-retry-interval", "1s", "-encrypt", base64.StdEncoding.EncodeToString(key),
		}
	},
	stateFlag: "-snapshot",
	retag:     func() []string { return []string{*serfPath, "tags", "-set", "role=primary"} },
	event:     regexp.MustCompile(`serf: EventMember(?:(Join)|Failed|Leave): (\w+)`),
}
