package cli

// habits are verbs of other programs, and what does the same here.
var suggestions = map[string]string{
	"ls":      "`heartbeat members` lists the members",
	"list":    "`heartbeat members` lists the members",
	"nodes":   "`heartbeat members` lists the members",
	"ps":      "`heartbeat members` lists the members",
	"watch":   "`heartbeat members --watch` shows a live list, and `heartbeat events` prints each change",
	"log":     "`heartbeat monitor` follows the agent's log, and `heartbeat events` the cluster's changes",
	"logs":    "`heartbeat monitor` follows the agent's log, and `heartbeat events` the cluster's changes",
	"show":    "`heartbeat info NAME` shows a member's details",
	"run":     "`heartbeat agent` runs a node",
	"start":   "`heartbeat agent` runs a node",
	"server":  "`heartbeat agent` runs a node",
	"stop":    "`heartbeat leave` leaves the cluster and stops the agent",
	"remove":  "`heartbeat force-leave NAME` marks a failed member as left",
	"rm":      "`heartbeat force-leave NAME` marks a failed member as left",
	"keyring": "`heartbeat keys` changes the keys of a running agent, `heartbeat keygen --keyring FILE` creates a keyring",
	"gui":     "`heartbeat ui` shows the cluster live in the browser",
	"web":     "`heartbeat ui` shows the cluster live in the browser",
}
