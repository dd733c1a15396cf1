//go:build linux && (amd64 || arm64)

package agentsim

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// action is something that an operator does to the first host of a step.
type action struct {
	// routine says that the manual promises a whole cluster afterward, without a repair.
	routine bool
	fits    func(*host) bool
	do      func(o *operator, h *host, f fault) (applied bool)
}

func isSpare(h *host) bool   { return h.cluster == 0 }
func isMember(h *host) bool  { return h.cluster != 0 }
func isServing(h *host) bool { return isMember(h) && h.running() != nil }
func isDown(h *host) bool    { return isMember(h) && h.agent == nil }

// actions are by the kind of their step. Its For is the time for which the agent is down, and its Amount a variant.
var actions = map[string]action{
	"found":  {true, isSpare, (*operator).found},
	"invite": {true, isServing, (*operator).invite},
	"start":  {true, isDown, always(func(_ *operator, h *host, _ fault) { h.start() })},

	"restart-same":    {true, isMember, restart(func(_ *operator, h *host, _ fault) { h.args = h.first })},
	"restart-bare":    {true, isMember, restart(func(_ *operator, h *host, _ fault) { h.args = commandLine{} })},
	"restart-user":    {false, isMember, restart(switchUser)},
	"restart-name":    {false, isMember, restart(rename)},
	"restart-address": {false, isMember, restart(func(_ *operator, h *host, _ fault) { h.renumber() })},

	"rebuild": {false, isMember, restart(rebuild)},
	"backup":  {true, isServing, always(backUp)},
	"restore": {false, func(h *host) bool { return isMember(h) && h.backup != nil }, restart(restore)},
	"clone":   {false, isMember, (*operator).clone},

	"leave":     {true, isServing, (*operator).leave},
	"terminate": {false, isMember, (*operator).retire},
	"unplug":    {false, isMember, (*operator).retire},
	"stay-down": {false, isServing, always(stayDown)},
	"stop-all":  {true, isServing, always(stopAll)},
	"block":     {false, isMember, always(block)},

	"rotate-key":   {true, isServing, always(rotateKey)},
	"drain":        {true, isServing, always(toggleDrain)},
	"tag":          {true, isServing, always(func(o *operator, h *host, _ fault) { h.setTag(o.newName("v")) })},
	"restart-hook": {true, isServing, always(func(_ *operator, h *host, f fault) { h.restartHook(f.For) })},
}

var allActions = slices.Sorted(maps.Keys(actions))

func always(do func(*operator, *host, fault)) func(*operator, *host, fault) bool {
	return func(o *operator, h *host, f fault) bool {
		do(o, h, f)
		return true
	}
}

// restart makes a change while the agent is stopped.
func restart(change func(*operator, *host, fault)) func(*operator, *host, fault) bool {
	return always(func(o *operator, h *host, f fault) {
		before := h.args
		h.stop()
		sleep(f.For)
		change(o, h, f)
		renamed := h.args.name != before.name || h.args.dataDir != before.dataDir
		o.routine = o.routine && !renamed && !o.isOfOtherCluster(h.args.join, h)
		h.start()
	})
}

func (o *operator) newName(prefix string) string {
	o.serial++
	return fmt.Sprint(prefix, o.serial)
}

// start waits a moment for the agent to serve or to exit.
func (h *host) start() {
	h.boot()
	for deadline := h.w.now() + 3; h.agent != nil && h.agent.node == nil && h.w.now() < deadline; {
		sleep(.1)
	}
}

func (h *host) stop() {
	if h.agent != nil {
		h.terminate(nil)
	}
}

// install gives a spare host to a cluster. One that has left keeps its disk, and any other gets a new one.
func (o *operator) install(h *host, cluster int, args commandLine) {
	o.routine = o.routine && h.hostname == ""
	if !h.left {
		discard(h.root())
		*h.installation = installation{hostname: fmt.Sprint("n", h.index), user: "alice"}
		h.machineID = o.newName("machine")
	} else { // no agent can read another user's state, which may still be a member's
		discard(filepath.Join(h.root(), otherUser[h.user]))
	}
	for _, other := range o.present() { // they have met only an earlier member on this host
		other.forget(h)
	}
	h.intent = intent{cluster: cluster, met: map[string]map[*host]bool{}}
	h.first, h.args, h.absent = args, args, false
	o.rewire()
}

// found starts a new cluster.
func (o *operator) found(h *host, _ fault) bool {
	mayBeTakenBack := h.left
	o.clusters++
	o.install(h, o.clusters, commandLine{})
	h.undeclared = mayBeTakenBack
	h.start()
	return true
}

// foundAfresh is the remedy for a founder that its former cluster has taken back.
func (h *host) foundAfresh() {
	if h.running() != nil {
		h.leave()
	}
	h.stop()
	discard(h.resolved.DataDir)
	clear(h.knows())
	h.undeclared, h.discarded = false, true
	h.start()
}

// invitation returns the flags of the line that `heartbeat invite` prints.
func (h *host) invitation(uses int) (args commandLine, ok bool) {
	line, err := h.command("invite", "--uses", strconv.Itoa(uses))
	if err != nil && strings.Contains(err.Error(), "has taken it back") && h.undeclared {
		h.foundAfresh()
		line, err = h.command("invite", "--uses", strconv.Itoa(uses))
	}
	if err != nil {
		return args, false
	}
	h.undeclared = false
	must(fmt.Sscanf(string(line), "heartbeat agent --join %s --invite %s", &args.join, &args.invite))
	return args, true
}

// invite starts the step's other hosts with one invitation, For apart.
func (o *operator) invite(h *host, f fault) bool {
	newcomers := slices.DeleteFunc(o.named(f.Hosts[1:]), isMember)
	if len(newcomers) == 0 {
		return false
	}
	args, ok := h.invitation(len(newcomers))
	if !ok {
		return false
	}
	o.release(h) // a fault may now strike the issuer
	for _, newcomer := range newcomers {
		sleep(f.For)
		o.install(newcomer, h.cluster, args)
		newcomer.boot()
	}
	sleep(1)
	return true
}

func (o *operator) named(indexes []int) (hosts []*host) {
	for _, i := range indexes {
		hosts = append(hosts, o.hosts[i])
	}
	return hosts
}

var otherUser = map[string]string{"alice": "root", "root": "alice"}

func switchUser(_ *operator, h *host, _ fault) { h.user = otherUser[h.user] }

// rename changes the host name (0), or sets --name alone (1) or with --data-dir, as the manual says (2).
func rename(o *operator, h *host, f fault) {
	name := o.newName(fmt.Sprint("n", h.index, "-"))
	switch f.Amount {
	case 0:
		h.hostname = name
	case 2:
		h.args.name, h.args.dataDir = name, h.resolved.DataDir
	default:
		h.args.name = name
	}
}

func (h *host) renumber() {
	if h.on {
		h.powerOff()
	}
	h.moves++
}

func rebuild(o *operator, h *host, _ fault) {
	h.stopHook()
	h.hook = hook{}
	discard(h.root())
	h.machineID, h.args = o.newName("machine"), h.first
	h.discarded = true
	clear(h.met)
}

// backup is a copy of a data directory.
type backup struct {
	path, of string
	knows    map[*host]bool
}

func backUp(o *operator, h *host, _ fault) {
	h.backup = &backup{o.newName("backup"), h.resolved.DataDir, maps.Clone(h.knows())}
	copyFiles(h.backup.of, h.backup.path)
}

// restore replaces the files (0), or the directory (1).
func restore(_ *operator, h *host, f fault) {
	if f.Amount == 1 {
		discard(h.backup.of)
	}
	copyFiles(h.backup.path, h.backup.of)
	h.discarded = true
	h.met[strings.TrimPrefix(h.backup.of, h.root())] = maps.Clone(h.backup.knows)
}

// clone adds the step's second host with a copy of the disk and the command line. The copy has another host name and
// machine ID (0), only another host name (1), or neither (2).
func (o *operator) clone(h *host, f fault) bool {
	twin := o.hosts[f.Hosts[1]]
	if twin.hostname != "" {
		return false
	}
	args := h.args
	args.join = cmp.Or(args.join, h.addr(gossipPort).String()) // without a seed it would be a founder
	args.dataDir = strings.Replace(args.dataDir, h.root(), twin.root(), 1)
	o.install(twin, h.cluster, args)
	copyFiles(h.root(), twin.root())
	twin.user = h.user
	for dir, hosts := range h.met {
		twin.met[dir] = maps.Clone(hosts)
	}
	if f.Amount >= 1 {
		twin.machineID = h.machineID
	}
	if f.Amount == 2 {
		twin.hostname = h.hostname
	}
	twin.start()
	return true
}

// remove takes the host out of its cluster for good. The operator keeps at least one.
func (o *operator) remove(h *host) {
	h.stopHook()
	h.hook = hook{}
	o.unblock(h)
	o.routine = o.routine && o.othersTakeTraffic(h)
	h.cluster, h.absent = 0, true
	o.rewire()
}

func (o *operator) isLast(h *host) bool { return len(o.members(h.cluster)) == 1 }

func (o *operator) leave(h *host, _ fault) bool {
	if o.isLast(h) {
		return false
	}
	h.leave()
	o.remove(h)
	h.left = true
	return true
}

// leave returns once the agent has exited.
func (h *host) leave() {
	p := h.agent
	_, err := h.command("leave")
	for deadline := h.w.now() + 10; err == nil && !p.dead && h.w.now() < deadline; {
		sleep(.1)
	}
	h.stop()
}

// retire shuts the host down, or pulls its plug. Nobody tells the cluster that it is gone for good.
func (o *operator) retire(h *host, f fault) bool {
	if o.isLast(h) {
		return false
	}
	if f.Kind == "terminate" {
		h.stop()
	}
	if h.on {
		h.powerOff()
	}
	o.remove(h)
	return true
}

// stayDown stops a host that should run: its agent by SIGTERM (0) or SIGKILL (1), or by a power loss (2).
func stayDown(_ *operator, h *host, f fault) {
	switch f.Amount {
	case 0:
		h.stop()
	case 1:
		h.kill()
	default:
		h.powerOff()
	}
}

// stopAll stops the cluster's agents in the order of the step, For apart, and starts them in a random one. The first
// Amount of that order stay down.
func stopAll(o *operator, h *host, f fault) {
	hosts := slices.DeleteFunc(o.named(f.Hosts), func(other *host) bool {
		return other.cluster != h.cluster || other.agent == nil || (other.busy && other != h)
	})
	for _, other := range hosts {
		o.hold(other)
	}
	for _, other := range hosts {
		go other.stop()
		sleep(f.For)
	}
	for slices.ContainsFunc(hosts, func(other *host) bool { return other.agent != nil }) {
		sleep(1)
	}
	random := h.random(uint64(len(hosts)))
	for i, place := range random.Perm(len(hosts)) {
		if i < int(f.Amount) {
			o.routine = false
		} else {
			sleep(3 * random.Float64())
			hosts[place].boot()
		}
		o.release(hosts[place])
	}
	sleep(1)
}

// block adds a firewall rule for everything (0), UDP (1) or TCP (2). It stays until some advice points at it.
func block(o *operator, h *host, f fault) {
	rule := &fault{Kind: []string{"isolate", "noudp", "notcp"}[int(f.Amount)], Hosts: []int{h.index}}
	h.firewall, o.active = append(h.firewall, rule), append(o.active, rule)
	o.rewire()
}

func (o *operator) unblock(h *host) {
	o.active = slices.DeleteFunc(o.active, func(f *fault) bool { return slices.Contains(h.firewall, f) })
	h.firewall = nil
	o.rewire()
}

// rotateKey repeats a rotation that is refused with --force, if Amount is 1.
func rotateKey(o *operator, h *host, f fault) {
	_, err := h.command("keys", "rotate")
	if err != nil && f.Amount == 1 && strings.Contains(err.Error(), "--force") {
		o.routine = false
		_, _ = h.command("keys", "rotate", "--force") // status reports an unfinished rotation
	}
}

// toggleDrain leaves the cluster one host that takes traffic.
func toggleDrain(o *operator, h *host, _ fault) {
	h.setDrain(!h.drained && o.othersTakeTraffic(h))
}

func (o *operator) othersTakeTraffic(h *host) bool {
	return slices.ContainsFunc(o.members(h.cluster), func(other *host) bool { return other != h && !other.drained })
}

// setDrain expects nothing after an error.
func (h *host) setDrain(drain bool) {
	_, err := h.command(map[bool]string{true: "drain", false: "undrain"}[drain])
	h.drained = drain && err == nil
}

func (h *host) setTag(value string) {
	h.tag = value
	if _, err := h.command("tags", "set", "v="+value); err != nil {
		h.tag = ""
	}
}

// repeatChanges makes the acknowledged changes again.
func (h *host) repeatChanges() {
	if h.drained {
		h.setDrain(true)
	}
	if h.tag != "" {
		h.setTag(h.tag)
	}
}
