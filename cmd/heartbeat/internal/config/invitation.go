package config

import (
	"errors"
	"fmt"
	"strings"

	"heartbeat/gossip"
	"heartbeat/gossip/usertext"
)

// InvitationVariable takes an invitation's code in place of --invite.
const InvitationVariable = "HEARTBEAT_INVITE"

// Code returns the code of the flag or else the variable, or nil. It ignores an empty variable, as for a setting.
func (src Sources) Code() (*gossip.InvitationCode, error) {
	text, source := src.Invitation, "flag --invite"
	if text == "" {
		text = usertext.Unquote(strings.TrimSpace(variable(src.Env, InvitationVariable)))
		source = "environment variable " + InvitationVariable
	}
	if text == "" {
		return nil, nil
	}
	code, err := gossip.ParseInvitationCode(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source, err)
	}
	return &code, nil
}

func (s *Settings) takeInvitation(src Sources) []Problem {
	var err error
	if s.Invitation, err = src.Code(); s.Invitation != nil {
		err = s.CheckTakesInvitations()
	}
	if err != nil {
		return []Problem{{Err: err}}
	}
	return nil
}

// CheckTakesInvitations fails if the agent has no place for what an invitation brings.
func (s *Settings) CheckTakesInvitations() error {
	switch {
	case s.noKeyring:
		return errors.New("an invitation brings a key, but encryption.keyring is none; remove that setting")
	case s.noDataDir:
		return errors.New("an agent with data_dir none cannot remember an invitation; give it a data_dir, or a copy of the keyring")
	}
	return nil
}

// WithSavedCluster returns the settings with the name that an invitation has brought, unless a source sets
// cluster.name.
func (s *Settings) WithSavedCluster(name string) *Settings {
	next := *s
	if s.Origin("cluster.name") == "default" {
		next.Gossip.Cluster = name
	}
	return &next
}
