//go:build linux && (amd64 || arm64)

package agentsim

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"heartbeat/gossip/httpapi"
)

// The operator does only what a text says. The intent serves to choose among the alternatives that it offers, as in
// "start it, [...] or remove the member if its host is gone for good".

// advice is a text that a host has printed.
type advice struct {
	text string
	on   *host
	httpapi.StatusProblem
}

// remedy is what the operator does for every advice that matches.
type remedy struct {
	pattern *regexp.Regexp
	do      func(o *operator, a advice, match []string)
}

func when(pattern string, do func(*operator, advice, []string)) remedy {
	return remedy{regexp.MustCompile(pattern), do}
}

func remedies() []remedy {
	return []remedy{
		when("next: heartbeat (why|members --state failed)|ask `heartbeat why`", (*operator).askWhy),
		when(`\bstart (it|the agent there|or reconnect it)\b`, (*operator).startSubject),
		when(`has power|its power`, (*operator).checkPower),
		when(`firewall|open UDP port|check the network|reconnect it|next: heartbeat (links|doctor)`,
			(*operator).checkNetwork),
		when(`TCP reaches|firewall let TCP`, func(o *operator, a advice, match []string) {
			a.text = fmt.Sprint(a.on, " ", o.at(a.on.args.join)) // the host and its seed
			o.checkNetwork(a, match)
		}),
		when(`is the agent running|is the host up`, func(o *operator, a advice, _ []string) {
			if seed := o.at(a.on.args.join); seed != nil && seed.cluster == a.on.cluster {
				o.startStopped(seed)
			}
		}),
		when("if it runs at a new address, run `heartbeat join`", (*operator).joinMoved),
		when(`heartbeat force-leave((?: --prune)?)((?: \w[\w-]*)+)`, (*operator).forceLeave),
		when(`remove \S+ with force-leave( --prune)`, func(o *operator, a advice, match []string) {
			o.forceLeave(a, append(match, a.Args["member"]))
		}),
		when(`(?:next|run): heartbeat join (\S+)`, func(o *operator, a advice, match []string) {
			if !o.isOfOtherCluster(match[1], a.on) {
				_, _ = o.runner(a).command("join", match[1]) // the next status shows the result
			}
		}),
		when("`heartbeat join ADDRESS --invite CODE` on the host that lacks it", (*operator).shareKey),
		when("run `heartbeat join ADDRESS` with a member, or remove them from cluster.seeds", (*operator).replaceSeed),
		when("use `heartbeat join` to", func(o *operator, a advice, _ []string) { o.joinAgain(o.runner(a)) }),
		when("run `heartbeat invite` there, and `heartbeat join ADDRESS --invite CODE` on this host",
			func(o *operator, a advice, _ []string) { o.inviteAgain(o.runner(a)) }),
		when("run `heartbeat invite` on a member",
			func(o *operator, a advice, _ []string) { o.startInvited(o.runner(a)) }),
		when("restart it with this cluster's settings and keyring", (*operator).restartWithKey),
		when("run `heartbeat leave` while it is in that cluster.*move them too", (*operator).move),
		when(`remove it from cluster.seeds and reload, or restart`, (*operator).removeSeed),
		when(`remove this host from the seeds of its members`, (*operator).removeFromSeeds),
		when(`its own node\.name|give this node \S+ another name`, (*operator).renameRival),
		when(`create them again if needed, then remove (\S+)`, func(o *operator, a advice, match []string) {
			hasFile := func(h *host) bool { return strings.HasPrefix(match[1], h.root()+"/") } // a name may have two hosts
			h := o.hosts[slices.IndexFunc(o.hosts, hasFile)]
			if h.running() == nil {
				return
			}
			h.repeatChanges()
			for _, path := range must(filepath.Glob(match[1])) {
				must(0, os.Remove(path))
			}
		}),
		when(`next: heartbeat services web`, (*operator).endDrains),
	}
}

// followAdvice reads what each host of the cluster says, and acts on it at once.
func (o *operator) followAdvice(cluster int) {
	if len(o.serving(cluster)) == 0 { // the commands say that no agent responds, and how to start one
		o.startCluster(cluster)
	}
	for _, h := range o.members(cluster) {
		if h.running() == nil {
			o.follow(advice{text: h.lastWords(), on: h})
			continue
		}
		s := query[httpapi.Status](h, "status")
		if s == nil || s.OK {
			continue
		}
		o.follow(advice{text: s.Headline, on: h})
		for _, p := range s.Problems {
			if p.Severity != "advice" {
				o.follow(advice{p.Message + " next: " + p.Command, h, p})
			}
		}
	}
}

func (o *operator) follow(a advice) {
	o.fetchStrays(a)
	for _, r := range remedies() {
		if match := r.pattern.FindStringSubmatch(a.text); match != nil {
			o.logf("== %s advises %q", a.on, match[0])
			r.do(o, a, match)
		}
	}
}

// fetchStrays covers a limit: a host that has lost its key and its address at once looks like one that is down.
func (o *operator) fetchStrays(a advice) {
	for _, h := range o.onceCalled(a, a.subjects()...) {
		if h.running() == nil || a.on.running() == nil || h.agent.key() == a.on.agent.key() {
			continue
		}
		if m, known := a.on.agent.view().Member(a.Subject); known && m.Addr != h.addr(gossipPort) {
			o.excuse(adviceRepairs, "key-and-address", false)
			if o.keyHolder(h.cluster) == h { // as in a pair, where either key will do
				h = a.on
			}
			o.inviteAgain(h)
		}
	}
}

// startCluster founds the cluster again if all of its hosts have lost their keys.
func (o *operator) startCluster(cluster int) {
	hosts := o.members(cluster)
	for _, h := range hosts {
		if h.agent == nil && h.exit == nil {
			h.start()
		}
	}
	if len(o.serving(cluster)) == 0 {
		hosts[0].restartWithoutSeed()
	}
}

// hostAt returns the host that has a gossip address, or nil.
func (o *operator) hostAt(address string) *host {
	for _, h := range o.hosts {
		if h.addr(gossipPort).String() == address {
			return h
		}
	}
	return nil
}

// at is hostAt for the hosts that belong to a cluster.
func (o *operator) at(address string) *host {
	if h := o.hostAt(address); h != nil && isMember(h) {
		return h
	}
	return nil
}

func (o *operator) isOfOtherCluster(address string, h *host) bool {
	other := o.at(address)
	return other != nil && other.cluster != h.cluster
}

// called returns the hosts of the adviser's cluster that have one of the names.
func (o *operator) called(a advice, names ...string) []*host {
	return slices.DeleteFunc(o.members(a.on.cluster), func(h *host) bool { return !slices.Contains(names, h.name) })
}

// subjects are the members that an advice is about.
func (a advice) subjects() []string {
	return strings.Fields(cmp.Or(a.Args["member"], a.Subject) + " " + a.Args["similar_subjects"])
}

// runner returns the host on which to act.
func (o *operator) runner(a advice) *host {
	if others := o.called(a, a.RunOn); a.RunOn != a.on.name && len(others) > 0 {
		return others[0]
	}
	return a.on
}

func (o *operator) askWhy(a advice, _ []string) {
	for _, name := range a.subjects() {
		asked := o.runner(a)
		if why := query[httpapi.Why](asked, "why", name); why != nil && why.Present != nil {
			o.logf("== %s; %s", why.Present.Finding, why.Present.Advice)
			o.follow(advice{text: why.Present.Advice, on: asked, Subject: name})
		}
	}
}

// onceCalled is called with the hosts' former names too.
func (o *operator) onceCalled(a advice, names ...string) []*host {
	isNamed := func(name string) bool { return slices.Contains(names, name) }
	isOther := func(h *host) bool { return !slices.ContainsFunc(h.names, isNamed) }
	return slices.DeleteFunc(o.members(a.on.cluster), isOther)
}

func (o *operator) startSubject(a advice, _ []string) {
	for _, h := range o.onceCalled(a, a.subjects()...) {
		o.startStopped(h)
	}
}

// startStopped leaves an agent that has exited to the advice of its error.
func (o *operator) startStopped(h *host) {
	if h.agent == nil && h.exit == nil && !o.repaired[h] {
		o.repaired[h] = true
		h.start()
	}
}

func (o *operator) joinMoved(a advice, _ []string) {
	for _, h := range o.onceCalled(a, a.subjects()...) {
		if h.running() == nil || (h.moves == 0 && slices.Contains(a.subjects(), h.name)) {
			continue
		}
		if _, err := o.runner(a).command("join", h.addr(gossipPort).String()); err != nil {
			o.follow(advice{text: err.Error(), on: o.runner(a)})
		}
	}
}

// checkPower starts no agent, so that the next advice must name that.
func (o *operator) checkPower(a advice, _ []string) {
	for _, h := range o.onceCalled(a, a.subjects()...) {
		if !h.on && !o.repaired[h] {
			o.repaired[h] = true
			h.powerOn()
		}
	}
}

// checkNetwork opens the firewall of each host that is named.
func (o *operator) checkNetwork(a advice, _ []string) {
	named := strings.FieldsFunc(a.text, func(r rune) bool { return strings.ContainsRune(" ,;:", r) })
	if strings.Contains(a.text, "no firewall drops") { // which may be at either end
		named = append(named, a.on.name)
	}
	if strings.Contains(a.text, "between all members") {
		for _, h := range o.members(a.on.cluster) {
			named = append(named, h.name)
		}
	}
	for _, h := range o.onceCalled(a, slices.Concat(named, a.subjects(), []string{a.RunOn})...) {
		if h.firewall != nil && !o.repaired[h] {
			o.repaired[h] = true
			o.unblock(h)
		}
	}
}

// forceLeave takes the flag and the names of the command, and leaves out the hosts that are not gone for good.
func (o *operator) forceLeave(a advice, match []string) {
	gone := slices.DeleteFunc(strings.Fields(match[2]), func(name string) bool {
		mayReturn := func(h *host) bool { // a former name is gone once the cluster lists the new one
			runner := o.runner(a).running()
			return h.name == name || h.running() == nil || runner == nil || !runner.lists(h)
		}
		return slices.ContainsFunc(o.onceCalled(a, name), mayReturn)
	})
	if len(gone) > 0 {
		_, _ = o.runner(a).command(slices.Concat([]string{"force-leave"}, strings.Fields(match[1]), gone)...)
	}
}

// keyHolder returns "a host that has the cluster's key", which is that of most of its running hosts, or nil.
func (o *operator) keyHolder(cluster int) *host {
	hosts := o.serving(cluster)
	if len(hosts) == 0 {
		return nil
	}
	weight := func(h *host) (sum int) {
		for _, other := range hosts {
			if other.agent.key() == h.agent.key() {
				sum += len(o.hosts)
			}
			if h.agent.lists(other) {
				sum++
			}
		}
		return sum
	}
	return slices.MaxFunc(hosts, func(a, b *host) int { return weight(a) - weight(b) })
}

// shareKey takes the hosts that the problem names.
func (o *operator) shareKey(a advice, _ []string) {
	if o.isOfOtherCluster(a.Args["address"], a.on) {
		return
	}
	address := cmp.Or(a.Args["address"], fmt.Sprint(a.Args["peer"], ":", gossipPort))
	for _, h := range append(o.called(a, a.Nodes...), o.at(address)) {
		if h != nil && h.cluster == a.on.cluster {
			o.startStopped(h) // one of the two commands needs its agent
		}
		holder := o.keyHolder(a.on.cluster)
		if h != nil && h.cluster == a.on.cluster && h.running() != nil && h.agent.key() != holder.agent.key() {
			o.inviteAgain(h)
		}
	}
}

// invitationLike asks the holder, and then the other members with its key, as a refusal says.
func (o *operator) invitationLike(holder *host) (args commandLine, ok bool) {
	if args, ok = holder.invitation(1); ok || holder.running() == nil {
		return args, ok
	}
	for _, h := range o.serving(holder.cluster) {
		if !ok && h != holder && h.agent.key() == holder.agent.key() {
			args, ok = h.invitation(1)
		}
	}
	return args, ok
}

// inviteAgain is `heartbeat join --invite`.
func (o *operator) inviteAgain(h *host) {
	holder := o.keyHolder(h.cluster)
	if h.running() == nil || holder == h {
		return
	}
	if args, ok := o.invitationLike(holder); ok {
		if _, err := h.command("join", args.join, "--invite", args.invite); err != nil {
			if o.repaired == nil { // mending an excused fault can precede the first round of advice
				o.repaired = map[*host]bool{}
			}
			o.follow(advice{text: err.Error(), on: h})
		}
	}
}

// joinAgain is `heartbeat join` with the key holder, or else with any other member.
func (o *operator) joinAgain(h *host) {
	others := append([]*host{o.keyHolder(h.cluster)}, o.serving(h.cluster)...)
	others = slices.DeleteFunc(others, func(other *host) bool { return other == h })
	if h.running() == nil || len(others) == 0 {
		return
	}
	if _, err := h.command("join", others[0].addr(gossipPort).String()); err != nil {
		o.follow(advice{text: err.Error(), on: h})
	}
}

// startInvited starts the agent with a new invitation.
func (o *operator) startInvited(h *host) {
	holder := o.keyHolder(h.cluster)
	if holder == nil || holder == h {
		return
	}
	if args, ok := o.invitationLike(holder); ok {
		h.stop()
		h.args.join, h.args.invite = args.join, args.invite
		h.start()
	}
}

// restartWithKey leaves the host to the next advice if the adviser is the one that lacks the key.
func (o *operator) restartWithKey(a advice, _ []string) {
	for _, h := range o.onceCalled(a, a.Subject) {
		if h.running() != nil && h.agent.key() != o.keyHolder(h.cluster).agent.key() {
			o.startInvited(h)
		}
	}
}

// move takes a host out of the wrong cluster, with the members that it has there.
func (o *operator) move(a advice, _ []string) {
	h := a.on
	if h.agent == nil {
		h.restartWithoutSeed()
		sleep(healTime)
	}
	if h.running() == nil {
		return
	}
	var listed []string
	for m := range h.agent.view().All() {
		listed = append(listed, m.Name)
	}
	key := o.keyHolder(h.cluster).agent.key()
	for _, member := range o.called(a, listed...) {
		o.startStopped(member)
		if member.running() != nil && member.agent.key() != key {
			member.leave()
			o.startInvited(member)
		}
	}
}

// replaceSeed is for an agent that has not joined. A seed that asks for an invitation is no longer a member.
func (o *operator) replaceSeed(a advice, _ []string) {
	h := o.runner(a)
	if seed := o.at(h.args.join); seed != nil && seed.cluster == h.cluster && !seed.asksForInvitation() {
		return
	}
	if len(o.serving(h.cluster)) == 1 {
		h.restartWithoutSeed()
	} else {
		o.joinAgain(h)
	}
}

func (h *host) asksForInvitation() bool {
	return h.running() == nil && strings.Contains(h.lastWords(), "heartbeat invite")
}

// restartWithoutSeed is needed because a reload does not change a flag. The operator drops the flags for good.
func (h *host) restartWithoutSeed() {
	h.stop()
	h.args.join, h.args.invite = "", ""
	h.first.join, h.first.invite = "", ""
	h.start()
}

func (o *operator) removeSeed(a advice, _ []string) {
	for _, h := range o.called(a, a.Nodes...) {
		switch seed := a.Args["address"]; {
		case !o.isOfOtherCluster(seed, h):
		case h.args.join == seed:
			h.restartWithoutSeed()
		default:
			h.stop()
			h.start()
		}
	}
}

// removeFromSeeds acts on the cluster of the peer that the problem names.
func (o *operator) removeFromSeeds(a advice, _ []string) {
	peer := o.at(fmt.Sprint(a.Args["peer"], ":", gossipPort))
	if peer == nil || peer.cluster == a.on.cluster {
		return
	}
	for _, h := range o.serving(peer.cluster) {
		if h.args.join == o.runner(a).addr(gossipPort).String() {
			h.restartWithoutSeed()
		}
	}
}

// renameRival renames the later of two hosts with one name, or an agent that has exited for a rival that is gone now.
func (o *operator) renameRival(a advice, _ []string) {
	rivals := o.called(a, cmp.Or(a.Subject, a.on.name))
	if len(rivals) == 0 || (len(rivals) == 1 && rivals[0].exit == nil) {
		return
	}
	h := rivals[len(rivals)-1]
	h.stop()
	h.args.name = o.newName("twin")
	h.start()
	if first := rivals[0]; first.agent == nil && first.exit != nil {
		first.start()
	}
}

// endDrains is the runbook's remedy for a service whose instances are all drained.
func (o *operator) endDrains(a advice, _ []string) {
	takesTraffic := func(h *host) bool { return !h.drained }
	if a.Code == "service_down" && !slices.ContainsFunc(o.serving(a.on.cluster), takesTraffic) {
		a.on.setDrain(false)
	}
	for _, h := range o.serving(a.on.cluster) {
		if !h.drained { // old state may have brought a drain back
			h.setDrain(false)
		}
	}
}
