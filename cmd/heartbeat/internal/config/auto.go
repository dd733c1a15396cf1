package config

import (
	"fmt"
	"strings"

	"heartbeat/gossip/usertext"
)

// auto is the value of a default that no other value of its setting expresses. Writing a default into the
// configuration must change nothing.
const auto = "auto"

func isAuto(text string) bool { return strings.EqualFold(strings.TrimSpace(text), auto) }

// Rejoin says after which graceful ends the next start uses the persisted members.
type Rejoin int

// The values of leave.rejoin.
const (
	RejoinAfterStop Rejoin = iota
	RejoinAlways
	RejoinNever
)

func (r *Rejoin) String() string { return []string{auto, "true", "false"}[*r] }

// Set accepts every spelling of a Boolean.
func (r *Rejoin) Set(text string) error {
	switch always, err := usertext.Bool(text); {
	case isAuto(text):
		*r = RejoinAfterStop
	case err != nil:
		return fmt.Errorf("%q is not valid: choose auto, true or false", text)
	case always:
		*r = RejoinAlways
	default:
		*r = RejoinNever
	}
	return nil
}

// bind is network.bind. In a gossip.Config, anyIPv4 includes IPv6 unless IPv4Only is set.
type bind struct{ ofConfig }

const anyIPv4 = "0.0.0.0"

func (b bind) String() string {
	if b.config.Bind == anyIPv4 && !b.config.IPv4Only {
		return auto
	}
	return b.config.Bind
}

func (b bind) Set(text string) error {
	if isAuto(text) {
		b.config.Bind, b.config.IPv4Only = anyIPv4, false
		return nil
	}
	err := b.ofConfig.Set(text)
	b.config.IPv4Only = b.config.Bind == anyIPv4 || b.config.Bind == ""
	return err
}
