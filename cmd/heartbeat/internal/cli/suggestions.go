package cli

import (
	"strings"
	"sync"
)

// These tables answer the words of other programs, mostly Serf and Consul. unknown.go consults them. They are built
// at the first use, which a running agent never makes.

const (
	listHint   = "`heartbeat members` lists the members"
	joinHint   = "`heartbeat join SEED` joins a running agent to a cluster, and `heartbeat agent --join SEED` a new one"
	removeHint = "`heartbeat force-leave NAME` marks a failed member as left; use it only if its host is gone for good"
	detailHint = "`heartbeat info NAME` shows a member's details"
	healHint   = "`heartbeat fault clear` heals all injected faults"
	faultsHint = "`heartbeat fault list` lists the injected faults"
	cutHint    = "`heartbeat fault partition n1,n2 n3 --for 30s` partitions containers, " +
		"`heartbeat simulate run halves` simulates a partition, and `heartbeat partitions` detects one"
	onePoolHint = "a cluster is one gossip pool, so omit the flag"
	followsHint = "it always runs until Ctrl-C, so omit the flag"
	tagHint     = "filter with --tag KEY=PATTERN"
	groupsHint  = "the groups are arguments, as in `heartbeat fault partition n1,n2 n3 --for 30s`"
)

// byWord expands keys that list several words.
func byWord(hints map[string]string) map[string]string {
	expanded := make(map[string]string)
	for words, hint := range hints {
		for word := range strings.FieldsSeq(words) {
			expanded[word] = hint
		}
	}
	return expanded
}

// suggestions are for unknown commands.
var suggestions = sync.OnceValue(func() map[string]string {
	return byWord(map[string]string{
		"ls list nodes node ps peers hosts get who membership list-members list-nodes": listHint,
		"add connect meet rejoin seed":                                       joinHint,
		"show describe inspect":                                              detailHint,
		"remove rm delete kick evict forget prune":                           removeHint,
		"partition split netsplit cut isolate disconnect block chaos inject": cutHint,
		"heal unpartition reconnect restore unblock clear":                   healHint,

		"cluster":                          listHint + ", `heartbeat status` their problems, and `heartbeat join SEED` joins them",
		"catalog":                          listHint + ", and `heartbeat services` the services",
		"watch top":                        "`heartbeat members --watch` shows a live list, and `heartbeat events` prints each change",
		"log logs tail":                    "`heartbeat monitor` follows the agent's log, and `heartbeat events` the cluster's changes",
		"run start serve server daemon up": "`heartbeat agent` runs a node",
		"stop down quit exit shutdown":     "`heartbeat leave` leaves the cluster and stops the agent",
		"kill":                             "`heartbeat leave` stops the agent, and " + removeHint,
		"self whoami":                      "`heartbeat info` describes this agent",
		"rtt ping reachability probe":      "`heartbeat links --probe` tests all links, and `heartbeat members -o wide` shows round trips",
		"keyring":                          "`heartbeat keys` changes the keys of a running agent, `heartbeat keygen --keyring FILE` creates a keyring",
		"gui web dashboard":                "`heartbeat ui` shows the cluster live in the browser",
		"scenario scenarios":               "`heartbeat simulate list` lists the scenarios",
		"event":                            "`heartbeat events` prints the cluster's changes, and `heartbeat help announce` explains how to publish a text",
		"operator raft leader":             "`heartbeat leads` shows the leaders and the Raft voters",
		"lock":                             "`heartbeat lead run NAME -- COMMAND` runs a command on one host at a time",
		"maint":                            "`heartbeat drain` takes this node's services out of rotation",
		"validate":                         "`heartbeat config check FILE` validates a configuration",
		"debug":                            "`heartbeat doctor --bundle FILE` writes a bug report",
		"query exec kv acl":                "heartbeat has no equivalent; `heartbeat help` lists its commands",
	})
})

// showVerbs are unknown commands whose next word says what to show, as in kubectl's `get events`.
var showVerbs = []string{"get", "list", "ls", "show", "describe", "inspect"}

// nounSuggestions are for the word after one of showVerbs.
var nounSuggestions = sync.OnceValue(func() map[string]string {
	return byWord(map[string]string{
		"members nodes":                    listHint,
		"events event":                     "`heartbeat events` prints the cluster's changes",
		"logs log":                         suggestions()["logs"],
		"services service svc":             "`heartbeat services` lists the services",
		"leads lead leader leaders leases": suggestions()["leader"],
		"sessions session":                 "`heartbeat sessions list` lists the sessions",
		"keys":                             "`heartbeat keys list` lists the keys",
		"tags labels":                      "`heartbeat tags show` shows this node's tags",
		"links":                            "`heartbeat links` shows the links between members",
		"partitions":                       "`heartbeat partitions` compares the members' views",
		"faults":                           faultsHint,
		"scenarios":                        suggestions()["scenarios"],
		"status":                           "`heartbeat status` shows the cluster's problems",
		"config":                           "`heartbeat config show` prints the settings",
	})
})

var memberSuggestions = sync.OnceValue(func() map[string]string {
	return byWord(map[string]string{
		"list ls all":                    listHint,
		"add join":                       joinHint,
		"remove rm delete":               removeHint,
		"show get info":                  detailHint,
		"watch":                          "`heartbeat members --watch` shows a live list",
		"alive suspect failed left dead": "select by state, as in `heartbeat members --state failed`",
	})
})

// wordSuggestions are for an unknown subcommand or an unexpected argument, by command. The word * matches any other.
var wordSuggestions = sync.OnceValue(func() map[string]map[string]string {
	return map[string]map[string]string{
		"members": memberSuggestions(),
		"agent": byWord(map[string]string{
			"start run":        "`heartbeat agent` alone runs a node",
			"stop leave":       suggestions()["stop"],
			"members list":     listHint,
			"info status self": suggestions()["self"],
			"*":                "name the node and a seed with flags, as in `heartbeat agent --name NAME --join SEED,SEED`",
		}),
		"leave":  {"*": "it stops the agent at --address; " + removeHint},
		"status": {"*": detailHint},
		"partitions": byWord(map[string]string{
			"list ls show status": "`heartbeat partitions` alone compares the members' views, and " + faultsHint,
			"heal clear":          healHint,
			"*":                   cutHint,
		}),
		"fault": byWord(map[string]string{
			"status show": faultsHint,
			"remove rm delete reset restore stop undo join unpartition": healHint,
			"cut block drop disconnect add inject create": "`heartbeat fault partition n1,n2 n3 --for 30s` cuts containers apart, and " +
				"`heartbeat fault apply --from ADDRESS --cut --for 30s` cuts a peer off from this host",
			"loss delay latency slow flaky": "effects are flags, as in `heartbeat fault partition n1 --loss 20% --delay 40ms --for 30s`",
			"kill crash pause":              "it injects only network faults; use `docker compose kill` or `docker compose pause`",
		}),
		"simulate": byWord(map[string]string{
			"partition split netsplit isolate": "`heartbeat simulate run halves` simulates a partition, and " +
				"`heartbeat simulate list` lists the other scenarios",
			"scenarios":  suggestions()["scenarios"],
			"start play": "`heartbeat simulate run SCENARIO` runs a scenario",
		}),
		"tags": byWord(map[string]string{
			"list ls get":     "use `heartbeat tags show`",
			"add":             "use `heartbeat tags set KEY=VALUE`",
			"delete rm unset": "use `heartbeat tags remove KEY`",
		}),
	}
})

// clientFlagSuggestions are for unknown flags of all commands that query an agent.
var clientFlagSuggestions = sync.OnceValue(func() map[string]string {
	return byWord(map[string]string{
		"host port url server agent endpoint rpc http": "select the agent with --address HOST:PORT",
		"token rpc-auth":                          "put the token into a file, and pass --token-file FILE",
		"ca-file client-cert client-key":          "use --tls-ca, --tls-cert and --tls-key",
		"wan lan segment partition datacenter dc": onePoolHint,
	})
})

// flagSuggestions are for unknown flags, by command.
var flagSuggestions = sync.OnceValue(func() map[string]map[string]string {
	return map[string]map[string]string{
		"agent": byWord(map[string]string{
			"dev":                                "`heartbeat agent` needs no flags, and `heartbeat demo --keep` starts a whole cluster",
			"server bootstrap bootstrap-expect":  "membership needs no servers, so omit the flag; only leader election has voters (voters.bootstrap)",
			"encrypt key secret":                 "keys are read from --keyring FILE, which `heartbeat keygen --keyring FILE` creates",
			"datacenter dc cluster cluster-name": "use --set cluster.name=NAME",
			"address addr a listen host":         "--bind HOST:PORT is for gossip, and --api HOST:PORT for clients",
			"client http http-port api-port api-addr rpc rpc-port": "use --api HOST:PORT",
			"p bind-port gossip-port":                              "use --port PORT",
			"id node-id hostname":                                  "use --name NAME",
			"node-meta meta role label":                            "use --tag KEY=VALUE",
			"snapshot":                                             "the agent saves its state in --data-dir DIR",
			"rejoin":                                               "use --data-dir DIR with --set leave.rejoin=true",
			"config-dir":                                           "the configuration is one YAML file: use --config FILE",
			"discover mdns":                                        "there is no mDNS; --join takes addresses, DNS names and srv:NAME",
			"start-join join-addr connect":                         "use --join SEED",
			"join-wan retry-join-wan wan":                          "a cluster is one gossip pool: use --join SEED, and --profile wan on all nodes",
			"retry-interval retry-max":                             "--join retries until a seed responds, so omit the flag",
			"event-handler":                                        "run `heartbeat events --run -- COMMAND` beside the agent",
			"ui":                                                   "run `heartbeat ui` beside the agent",
			"dns-port":                                             "use --set dns.address=HOST:PORT",
			"v verbose debug":                                      "use --log-level debug",
			"d detach daemon background":                           "it runs in the foreground: append &, or use the systemd unit",
		}),
		"join": byWord(map[string]string{
			"seed seeds peer peers join node host port": "seeds are arguments, as in `heartbeat join HOST:PORT`",
			"retry retry-join":                          "`heartbeat agent --join SEED` retries until a seed responds",
			"replay":                                    "there are no user events to replay, so omit the flag",
		}),
		"members": byWord(map[string]string{
			"all A": "it lists members in all states, so omit the flag",
			"filter role node-meta label selector s n t": "filter with --state STATE, --name PATTERN or --tag KEY=PATTERN",
			"dead suspect left healthy":                  "use --state with alive, suspect, failed or left",
			"l":                                          tagHint + ", or show more columns with --format wide",
			"v verbose long details":                     "use --format wide",
			"q quiet names":                              "use --format names",
			"f follow":                                   "--watch follows the changes, and --format selects the output",
		}),
		"info":  byWord(map[string]string{"node name": detailHint}),
		"leave": byWord(map[string]string{"force f node name": removeHint}),
		"force-leave": byWord(map[string]string{
			"node name": removeHint, "all": "use --state failed, but only if all failed hosts are gone for good",
		}),
		"events":     byWord(map[string]string{"f": followsHint, "l label selector": tagHint}),
		"services":   byWord(map[string]string{"l label selector": tagHint}),
		"monitor":    byWord(map[string]string{"f follow": followsHint}),
		"status":     byWord(map[string]string{"w watch": suggestions()["gui"]}),
		"partitions": byWord(map[string]string{"w watch": suggestions()["gui"]}),
		"fault partition": byWord(map[string]string{
			"from to node nodes group groups between": groupsHint,
			"t time timeout ttl":                      "use --for DURATION",
			"heal clear undo":                         healHint,
			"drop":                                    "use --cut, or --loss SHARE",
		}),
		"sessions watch": {"retries": "remove it, because the agent retries a failed release by itself"},
		"fault clear":    {"all": "it removes all faults unless you name one, so omit the flag"},
		"health":         byWord(map[string]string{"json format o": "it answers with its exit code; use `heartbeat status --json`"}),
		"simulate": byWord(map[string]string{
			"nodes n scenario partition loss duration": "run a scenario, as in `heartbeat simulate run halves --set nodes=5`",
		}),
		"simulate run": byWord(map[string]string{
			"scenario file f partition": "the scenario is an argument, as in `heartbeat simulate run halves`",
			"n size":                    "use --set nodes=NUMBER",
			"json format o":             "--out DIR writes result.json",
		}),
	}
})

// valueSuggestions are for the values of flags with fixed choices.
var valueSuggestions = sync.OnceValue(func() map[string]string {
	return byWord(map[string]string{
		"text pretty plain": formatTable, "dead down": "failed", "up healthy": "alive", "leaving": "left",
	})
})

// missingArgumentHints say what the argument is, by command.
var missingArgumentHints = sync.OnceValue(func() map[string]string {
	return map[string]string{
		"join":            "a SEED is another member's gossip address, while --address selects the agent that joins",
		"fault partition": groupsHint,
		"simulate run":    suggestions()["scenarios"],
	}
})
