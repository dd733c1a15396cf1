package config

import (
	"fmt"
	"slices"
	"strings"

	"heartbeat/gossip"
	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/setting"
)

const envPrefix = "HEARTBEAT_"

// What begins the variables that tell a program for which event, or under which lead it runs. Such a program may start an agent.
const (
	EventPrefix = "HEARTBEAT_EVENT_"
	LeadPrefix  = "HEARTBEAT_LEAD_"
)

// cliVariables have the prefix, but are no settings.
var cliVariables = []string{"HEARTBEAT_CONFIG", "HEARTBEAT_ADDRESS", "HEARTBEAT_TOKEN_FILE", "HEARTBEAT_TASKS_WATCHDOG", InvitationVariable}

// environment reads the settings among the variables of a process. A file of
// variables that no shell has read, such as that of docker run --env-file, may have
// spaces or CR at the end of its lines and quotes around its values: none of it is
// part of a value.
func environment(env []string) ([]assignment, []Problem) {
	byEnv := make(map[string]string, len(table))
	var names []string
	for _, d := range table {
		byEnv[d.Env()] = d.Key
		names = append(names, strings.TrimPrefix(d.Env(), envPrefix))
	}
	links := linkedServices(env)
	var given []assignment
	var problems []Problem
	for _, pair := range env {
		name, value, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(name, envPrefix) || strings.HasPrefix(name, EventPrefix) || strings.HasPrefix(name, LeadPrefix) || slices.Contains(cliVariables, name) || links.made(name, value) {
			continue
		}
		source := "environment variable " + name
		if err := setting.Removed(name); err != nil {
			problems = append(problems, Problem{Source: source, Err: err})
			continue
		}
		key, ok := byEnv[name]
		if !ok {
			// Compared without the prefix, which would make all names alike.
			hint := gossip.Nearest(strings.TrimPrefix(name, envPrefix), names)
			hint = strings.Replace(hint, `mean "`, `mean "`+envPrefix, 1)
			problems = append(problems, Problem{Source: source, Err: fmt.Errorf("it matches no setting%s", hint)})
			continue
		}
		value = strings.TrimRight(value, "\r\n")
		if !slices.Contains(freeTexts, key) {
			value = usertext.Unquote(strings.TrimSpace(value))
		}
		given = append(given, assignment{key: key, values: []string{value}, source: source})
	}
	return given, problems
}

// freeTexts are the settings whose values may begin and end with a quotation mark.
// Taking it away would give a node another name, or put it into another cluster.
var freeTexts = []string{"node.name", "node.tags", "cluster.name"}

// links are the services called "heartbeat" or "heartbeat-...", by the beginning
// of the names of their variables, such as HEARTBEAT_API.
type links map[string]bool

var (
	// serviceVariable matches what Kubernetes and Docker put into the environment
	// of every container for such a service.
	serviceVariable = usertext.Pattern(`^(HEARTBEAT(?:_[A-Z0-9_]+)?)_(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT_\d+_(TCP|UDP|SCTP)(_[A-Z_]+)?)$`)
	// linkAddress and linkName match the values of the variables PORT and NAME that
	// Docker makes for a link: tcp://172.17.0.2:7946 and /web/heartbeat.
	linkAddress = usertext.Pattern(`^(tcp|udp|sctp)://`)
	linkName    = usertext.Pattern(`^/[^/]+/([^/]+)$`)
)

// linkedServices finds the services by the variables that tell them.
func linkedServices(env []string) links {
	found := links{"HEARTBEAT": true}
	for _, pair := range env {
		name, value, _ := strings.Cut(pair, "=")
		if service, ok := strings.CutSuffix(name, "_PORT"); ok && linkAddress().MatchString(value) {
			found[service] = true
		}
		if service, ok := strings.CutSuffix(name, "_NAME"); ok && isLinkName(service, value) {
			found[service] = true
		}
	}
	return found
}

// isLinkName tells whether a value is what Docker calls a link whose variables
// begin with service.
func isLinkName(service, value string) bool {
	alias := linkName().FindStringSubmatch(value)
	return alias != nil && strings.EqualFold(strings.ReplaceAll(alias[1], "-", "_"), service)
}

// made tells whether a variable was made for a service and is nobody's setting.
func (l links) made(name, value string) bool {
	if serviceVariable().MatchString(name) {
		return true
	}
	for service := range l {
		rest, ok := strings.CutPrefix(name, service+"_")
		if ok && (rest == "PORT" && linkAddress().MatchString(value) || rest == "NAME" && linkName().MatchString(value) || strings.HasPrefix(rest, "ENV_")) {
			return true
		}
	}
	return false
}
