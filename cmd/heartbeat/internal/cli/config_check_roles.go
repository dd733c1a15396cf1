package cli

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"heartbeat/cmd/heartbeat/internal/agent"
	"heartbeat/cmd/heartbeat/internal/base/account"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/runners/tasks"
	"heartbeat/gossip/httpapi"
)

// checkTaskRoles rejects the tasks whose users the agent would refuse.
func (a *app) checkTaskRoles(ctx context.Context, file string, agentUser account.Account, declared tasks.Declarations) error {
	settings, err := config.Resolve(agentSources(ctx, file))
	if err != nil {
		return nil // the agent's check reports it
	}
	var errs []error
	for _, t := range declared.Tasks {
		user, err := t.Account()
		if err != nil || bringsItsOwnAccess(t, settings.API) { // the task's check reports the error
			continue
		}
		isOwner := !t.HasOwnUser() || user.UID == 0 || user.UID == agentUser.UID
		granting := grantsFor(settings.API, t.Role())
		if hasRole(settings.API, t.Role(), user, isOwner) {
			continue
		}
		problem := fmt.Sprintf("%s runs as %s, who lacks the %s role", t, user.Name, t.Role())
		// The runner's environment, which may name a token, is not in these files.
		if settings.API.TokenFile != "" || settings.API.TLSClientCA != "" || slices.ContainsFunc(granting, isToken) {
			a.note("%s unless the runner is given a token or a certificate", clean(problem))
			continue
		}
		errs = append(errs, fmt.Errorf("%s, so the agent would refuse it; in %s, add user:%s to api.roles.%s and set "+
			"api.socket: %s, and keep local in api.roles.read for other readers",
			problem, file, user.Name, t.Role(), config.DefaultAPISocket))
	}
	return config.Join(errs...)
}

// bringsItsOwnAccess reports whether a task has a token, or uses another agent.
func bringsItsOwnAccess(t *tasks.Task, api config.API) bool {
	own := []string{"", api.Address, "unix:" + api.Socket}
	return t.Getenv("HEARTBEAT_TOKEN_FILE") != "" || !slices.Contains(own, t.Getenv("HEARTBEAT_ADDRESS"))
}

func isToken(entry string) bool { return strings.HasPrefix(entry, "token:") }

// grantsFor returns the entries of api.roles that give the read or the app role, or a higher one.
func grantsFor(api config.API, role httpapi.Role) config.Grants {
	if role == httpapi.RoleRead {
		return slices.Concat(api.Read, api.App, api.Admin)
	}
	return slices.Concat(api.App, api.Admin)
}

// hasRole reports whether a local process without credentials has a role at the agent's best endpoint for it.
func hasRole(api config.API, role httpapi.Role, user account.Account, isOwner bool) bool {
	onlySocket := api.Address == "" || strings.HasPrefix(api.Address, "unix:")
	if hasRoles := len(grantsFor(api, httpapi.RoleRead)) > 0; !hasRoles {
		// The socket is then closed to other users, and only Linux identifies them on loopback.
		onLoopback := !onlySocket && (role == httpapi.RoleRead || runtime.GOOS != "linux")
		return api.TokenFile == "" && (isOwner || onLoopback)
	}
	granting := grantsFor(api, role)
	if slices.Contains(granting, "local") {
		return true
	}
	if api.Socket == "" && !onlySocket {
		return false
	}
	return isOwner || slices.ContainsFunc(granting, func(entry string) bool { return agent.GrantNames(entry, user) })
}
