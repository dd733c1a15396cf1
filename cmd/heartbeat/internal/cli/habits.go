package cli

// habits are verbs of other programs, and what does the same here.
var habits = map[string]string{
	"ls":      "`heartbeat members` lists who is up",
	"list":    "`heartbeat members` lists who is up",
	"nodes":   "`heartbeat members` lists who is up",
	"ps":      "`heartbeat members` lists who is up",
	"watch":   "`heartbeat members --watch` keeps the list up to date, `heartbeat events` tells each change",
	"log":     "`heartbeat monitor` follows the agent's log, `heartbeat events` the changes of the members",
	"logs":    "`heartbeat monitor` follows the agent's log, `heartbeat events` the changes of the members",
	"show":    "`heartbeat info NAME` tells all about a member",
	"run":     "`heartbeat agent` runs a node",
	"start":   "`heartbeat agent` runs a node",
	"server":  "`heartbeat agent` runs a node",
	"stop":    "`heartbeat leave` ends the agent after a goodbye, as Ctrl-C does",
	"remove":  "`heartbeat force-leave NAME` gives a failed member up for good",
	"rm":      "`heartbeat force-leave NAME` gives a failed member up for good",
	"keyring": "`heartbeat keys` changes the keys of a running agent, `heartbeat keygen --keyring FILE` makes a keyring",
	"gui":     "`heartbeat ui` shows the cluster live in the browser",
	"web":     "`heartbeat ui` shows the cluster live in the browser",
}
