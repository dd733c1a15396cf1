// Package account runs child processes as another user.
package account

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"time"
)

// Account is a user with its groups.
type Account struct {
	Name, Home string
	UID, GID   uint32
	Groups     []uint32
}

// Lookup finds a user by name or ID. Users from LDAP and other directories need getent, because the binary is static.
func Lookup(name string) (Account, error) {
	u, err := user.Lookup(name)
	if err != nil {
		u, err = user.LookupId(name)
	}
	var groups []string
	if err == nil {
		groups, err = u.GroupIds()
	} else {
		u, groups, err = askSystem(name)
	}
	if err != nil {
		return Account{}, fmt.Errorf("cannot look up user %q: %w", name, err)
	}
	ids := make([]uint32, 0, 2+len(groups))
	for _, text := range append([]string{u.Uid, u.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return Account{}, fmt.Errorf("cannot look up user %q: %w", name, err)
		}
		ids = append(ids, uint32(id))
	}
	return Account{Name: u.Username, Home: u.HomeDir, UID: ids[0], GID: ids[1], Groups: ids[2:]}, nil
}

func askSystem(name string) (*user.User, []string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	entry, err := exec.CommandContext(ctx, "getent", "passwd", "--", name).Output()
	f := strings.Split(string(entry), ":")
	if err != nil || len(f) != 7 {
		return nil, nil, errors.New("there is no such user")
	}
	groups, err := exec.CommandContext(ctx, "id", "-G", "--", f[0]).Output()
	return &user.User{Username: f[0], Uid: f[2], Gid: f[3], HomeDir: f[5]}, strings.Fields(string(groups)), err
}

// Self is the user of this process, which need not have a name.
func Self() Account {
	a := Account{Name: strconv.Itoa(os.Geteuid()), Home: "/", UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}
	if u, err := user.LookupId(a.Name); err == nil {
		a.Name, a.Home = u.Username, u.HomeDir
	}
	return a
}

// IsSelf reports whether this process already runs as the user.
func (a Account) IsSelf() bool { return int(a.UID) == os.Geteuid() }

// Join adds a supplementary group, if the group exists.
func (a *Account) Join(group string) {
	if g, err := user.LookupGroup(group); err == nil {
		if id, err := strconv.ParseUint(g.Gid, 10, 32); err == nil {
			a.Groups = append(a.Groups, uint32(id))
		}
	}
}
