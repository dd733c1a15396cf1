package tasks

import (
	"slices"
	"strings"

	"heartbeat/cmd/heartbeat/internal/base/account"
	"heartbeat/gossip/httpapi"
)

// Role is the API role that the task needs.
func (t *Task) Role() httpapi.Role {
	if t.kind == template || t.kind == hook {
		return httpapi.RoleRead
	}
	return httpapi.RoleApp
}

// Account is the user of the task's process, with the groups that it gets.
func (t *Task) Account() (user account.Account, err error) {
	if t.user == "" {
		user = account.Self()
	} else if user, err = account.Lookup(t.user); err != nil {
		return user, err
	}
	user.Join(AppGroup)
	return user, nil
}

// HasOwnUser reports whether the task names its user. Otherwise it has the runner's.
func (t *Task) HasOwnUser() bool { return t.user != "" }

// Getenv returns a variable that the task declares, or "".
func (t *Task) Getenv(name string) string {
	if i := slices.IndexFunc(t.env, func(entry string) bool { return strings.HasPrefix(entry, name+"=") }); i >= 0 {
		return t.env[i][len(name)+1:]
	}
	return ""
}
