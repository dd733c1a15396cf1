package agent

import (
	"errors"
	"fmt"
	"os/user"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"heartbeat/cmd/heartbeat/internal/base/account"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip/httpapi"
)

// secrets are the API's access rules, with the files, users and groups that the settings name resolved.
type secrets = httpapi.Access

// loadSecrets reads and validates everything that the API needs. It opens no listener.
func loadSecrets(s *config.Settings) (secrets, error) {
	var sec secrets
	var err error
	if s.API.TokenFile != "" {
		if sec.Token, err = httpapi.ReadTokenFile(s.API.TokenFile); err != nil {
			return secrets{}, s.Blame("api.token_file", err)
		}
	}
	if s.API.TLSCert != "" {
		if sec.TLS, err = httpapi.LoadTLS(s.API.TLSCert, s.API.TLSKey, s.API.TLSClientCA); err != nil {
			return secrets{}, s.Blame("api.tls.cert", err)
		}
	}
	for _, list := range []struct {
		role    httpapi.Role
		entries config.Grants
	}{{httpapi.RoleAdmin, s.API.Admin}, {httpapi.RoleApp, s.API.App}, {httpapi.RoleRead, s.API.Read}} {
		for _, entry := range list.entries {
			if err := addGrant(&sec, s, list.role, entry); err != nil {
				return secrets{}, s.Blame("api.roles."+string(list.role), err)
			}
		}
	}
	for _, l := range []struct{ key, address string }{
		{"api.address", s.API.Address}, {"consul.address", s.Consul.Address},
	} {
		if l.address == "" {
			continue
		}
		if err := sec.Check(l.address); err != nil {
			return secrets{}, s.Blame(l.key, err)
		}
	}
	return sec, nil
}

func addGrant(sec *secrets, s *config.Settings, role httpapi.Role, entry string) error {
	kind, value, _ := strings.Cut(entry, ":")
	g := httpapi.Grant{Role: role, Kind: httpapi.GrantKind(kind), Name: value}
	var err error
	switch g.Kind {
	case httpapi.GrantToken:
		short := strings.TrimSuffix(filepath.Base(value), filepath.Ext(value))
		if short != "" && !slices.ContainsFunc(sec.Grants, func(o httpapi.Grant) bool { return o.Kind == g.Kind && o.Name == short }) {
			g.Name = short
		}
		g.Token, err = httpapi.ReadTokenFile(value)
	case httpapi.GrantUser, httpapi.GrantGroup:
		unix := strings.HasPrefix(s.API.Address, "unix:") || strings.HasPrefix(s.Consul.Address, "unix:")
		if s.API.Socket == "" && !unix {
			return fmt.Errorf("%s applies only to clients of a Unix socket; set api.socket", entry)
		}
		g.ID, err = lookupID(g.Kind, value)
	}
	if err != nil {
		return err
	}
	sec.Grants = append(sec.Grants, g)
	return sec.Check("unix:") // the address is checked once all grants are known
}

// GrantNames reports whether an entry of api.roles names the user or one of its groups.
func GrantNames(entry string, user account.Account) bool {
	kind, name, _ := strings.Cut(entry, ":")
	ids := map[httpapi.GrantKind][]uint32{
		httpapi.GrantUser: {user.UID}, httpapi.GrantGroup: append([]uint32{user.GID}, user.Groups...),
	}
	id, err := lookupID(httpapi.GrantKind(kind), name)
	return err == nil && slices.Contains(ids[httpapi.GrantKind(kind)], id)
}

// lookupID resolves a user or a group. A number needs no entry in the system's files.
func lookupID(kind httpapi.GrantKind, name string) (uint32, error) {
	if id, err := strconv.ParseUint(name, 10, 32); err == nil {
		return uint32(id), nil
	}
	var text string
	if kind == httpapi.GrantUser {
		if u, err := user.Lookup(name); err == nil {
			text = u.Uid
		}
	} else if g, err := user.LookupGroup(name); err == nil {
		text = g.Gid
	}
	id, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0, fmt.Errorf("this host has no %s %q; create it, or give its numeric ID, as for one from LDAP", kind, name)
	}
	return uint32(id), nil
}

// accessReload is a validated change of the API's access rules.
type accessReload struct {
	settings config.API
	secrets  secrets
}

// prepareAccess reads the access rules of next for the listeners that are open. It returns nil without an API.
func (a *agent) prepareAccess(next *config.Settings) (*accessReload, error) {
	if a.api == nil {
		return nil, nil
	}
	if _, err := loadSecrets(next); err != nil { // the next start must work too
		return nil, err
	}
	now, running := a.settings.API, *next
	api := &running.API
	api.Address, api.Socket, api.ReadAddress = now.Address, now.Socket, now.ReadAddress
	running.Consul = a.settings.Consul
	if (api.TLSCert == "") != (now.TLSCert == "") {
		api.TLSCert, api.TLSKey, api.TLSClientCA = now.TLSCert, now.TLSKey, now.TLSClientCA
	}
	sec, err := loadSecrets(&running)
	if err == nil {
		err = a.api.server.CheckAccess(sec)
	}
	if err != nil {
		return nil, errors.Join(errors.New("the new api settings do not fit the open listeners; restart the agent to apply them"), err)
	}
	return &accessReload{*api, sec}, nil
}

// applyAccess puts new access rules into effect, and names the contents that changed.
func (a *agent) applyAccess(r *accessReload) (changed []string, err error) {
	if r == nil {
		return nil, nil
	}
	old, next := a.api.secrets, r.secrets
	if old.Token != next.Token || !slices.Equal(old.Grants, next.Grants) {
		changed = append(changed, "the API's tokens and roles")
	}
	if next.TLS != nil && (!reflect.DeepEqual(old.TLS.Certificates[0].Certificate, next.TLS.Certificates[0].Certificate)) {
		changed = append(changed, "the API's certificate")
	}
	if next.TLS != nil && !old.TLS.ClientCAs.Equal(next.TLS.ClientCAs) {
		changed = append(changed, "the API's client CA")
	}
	if changed != nil {
		if err := a.api.server.SetAccess(next); err != nil {
			return nil, err
		}
	}
	now := *a.settings
	now.API = r.settings
	a.settings, a.api.secrets = &now, next
	return changed, nil
}
