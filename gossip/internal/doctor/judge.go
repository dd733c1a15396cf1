package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"heartbeat/gossip/internal/keyring"
	"heartbeat/gossip/internal/seeds"
	"heartbeat/gossip/wire"
)

// Finding is the outcome of a check, for one or more peers.
type Finding struct {
	Check   string `json:"check"`
	Result  string `json:"result"`
	Message string `json:"message"`
	Fix     string `json:"fix,omitempty"`
}

// The values of Finding.Result.
const (
	OK        = "ok"
	Warning   = "warning"
	Unchecked = "unchecked"
	Problem   = "problem"
)

var checks = []string{"seeds", "members", "cluster", "key", "name", "loss", "advertise", "udp", "tcp", "mtu", "clock"}

const (
	// maxSkew is about the time that a client needs to reconnect, which session epochs rely on.
	maxSkew = time.Second
	// minPacketSize is the lower bound of gossip.packet_size.
	minPacketSize = 1024

	plainFix = "use a heartbeat agent as the seed"
	lossFix  = "remove the packet loss, and try again"
)

// report merges the findings that differ only in their peer, for which a message has a placeholder.
type report struct {
	findings []Finding
	peers    map[Finding][]string
}

const placeholder = "\x00"

func (r *report) add(peer, check, result, message, fix string) {
	f := Finding{check, result, message, fix}
	if r.peers[f] == nil {
		r.findings = append(r.findings, f)
	}
	r.peers[f] = append(r.peers[f], peer)
}

// judge turns evidence into findings. It does no I/O.
func (e *evidence) judge(h *Host) (all []Finding) {
	r := &report{peers: map[Finding][]string{}}
	e.judgeSeeds(h, r)
	e.judgeAddress(h, r)
	for _, p := range e.peers {
		label := p.addr.String()
		if m, ok := e.listedAt(p.addr); ok {
			label = fmt.Sprintf("%s (%s)", m.Name, p.addr)
		}
		add := func(check, result, fix, format string, args ...any) {
			r.add(label, check, result, fmt.Sprintf(strings.ReplaceAll(format, "PEER", placeholder), args...), fix)
		}
		if e.judgeStream(h, p, add) {
			p.judgeLoss(add)
			e.judgePaths(h, p, add)
			p.judgeMTU(h, add)
			p.judgeClock(add)
		}
	}
	for _, check := range checks {
		list := slices.DeleteFunc(slices.Clone(r.findings), func(f Finding) bool { return f.Check != check })
		if len(list) == 0 && check != "members" { // only a running node has members
			list = []Finding{{check, Unchecked, "cannot be tested until the problems above are fixed", ""}}
		}
		for _, f := range list {
			f.Message = strings.Replace(f.Message, placeholder, strings.Join(r.peers[f], ", "), 1)
			all = append(all, f)
		}
	}
	return all
}

// adder reports a finding about one peer, which PEER stands for in the format.
type adder func(check, result, fix, format string, args ...any)

func (e *evidence) judgeSeeds(h *Host, r *report) {
	result := Problem
	if e.hasListing() {
		result = Warning
	}
	for _, seed := range h.Seeds {
		if err := e.unresolved[seed]; err != nil {
			fix := "correct it in cluster.seeds, or repair the DNS record or file that it names"
			if seeds.IsUnlisted(err) && !e.hasListing() {
				fix += "; " + seeds.UnlistedAdvice
			}
			r.add("", "seeds", result, fmt.Sprintf("seed %s does not resolve: %v", seed, err), fix)
		}
	}
	const fix = "add the address of another member to cluster.seeds; only the first node of a new cluster needs none"
	isSeed := func(p *peer) bool { return p.seed }
	switch {
	case len(h.Seeds) == 0 && len(e.peers) == 0:
		r.add("", "seeds", Problem, "no seeds are set, so there is no cluster to test against", fix)
	case len(e.selfSeeds) > 0 && len(e.peers) == 0:
		r.add("", "seeds", Problem, fmt.Sprintf("seed %s resolves to this node itself, and no seed to another: "+
			"the agent would start a cluster of its own", strings.Join(e.selfSeeds, ", ")), fix)
	case e.untested > 0 && slices.ContainsFunc(e.peers, isSeed):
		r.add("", "seeds", Warning, fmt.Sprintf("%d more addresses were not tested; the limit is %d", e.untested, maxPeers),
			"name the ones to test with --join")
	case len(e.peers) > 0 && len(e.unresolved) == 0 && !slices.ContainsFunc(e.peers, isSeed):
		r.add("", "seeds", OK, "no seed names another node, so the agent's members are tested instead", "")
	}
}

// judgeAddress reports what is wrong with the advertised address, or why it was not tested.
func (e *evidence) judgeAddress(h *Host, r *report) {
	holder, listed := e.listedAt(h.Advertise)
	ip := h.Advertise.Addr()
	switch {
	case len(h.Allowed) > 0 && !slices.ContainsFunc(h.Allowed, func(p netip.Prefix) bool { return p.Contains(ip) }):
		r.add("", "advertise", Problem, fmt.Sprintf("%s is outside network.allowed, so the agent does not start", ip),
			"add its network to network.allowed, or set network.advertise")
	case e.listenErr != nil:
		r.add("", "advertise", Problem, fmt.Sprintf("cannot listen on the gossip port: %v", e.listenErr),
			"free the port, or change network.port or network.bind")
	case holder.Live && holder.Name != h.Name:
		r.add("", "advertise", Problem, fmt.Sprintf("%s is the address of member %s", h.Advertise, holder.Name),
			"change network.advertise or network.port; if that member is this host's agent, pass its configuration")
	case listed && !e.portInUse:
		r.add("", "advertise", Unchecked, fmt.Sprintf("the cluster still probes %s at %s, but no agent listens on %s; "+
			"listening there could delay the detection of a crash", holder.Name, h.Advertise, h.Bind),
			"start the agent, or try again in a minute")
	}
}

// judgeStream reports what the request for the member list showed, and whether the other tests of p mean anything.
func (e *evidence) judgeStream(h *Host, p *peer, add adder) (member bool) {
	const keyFix = "copy the keyring from a member and name it in encryption.keyring; `heartbeat keys list` shows key IDs"
	refused := func(text string) bool { return strings.Contains(strings.ToLower(p.refusal), text) }
	isMember := slices.ContainsFunc(p.members, func(m wire.Listed) bool { return m.Ours })
	switch {
	case p.timedOut() && p.loss.explainsTCP():
		add("tcp", Unchecked, lossFix, "no member list arrived from PEER, which the packet loss can explain")
		return true
	case refused("another cluster"), refused("cluster with a label"):
		add("cluster", Problem, "set cluster.name as on the members (`heartbeat info` shows it there), or correct the seed",
			"PEER rejected the cluster name %q", h.Cluster)
		return false
	case refused("encryption is not configured"):
		add("key", Problem, "remove encryption.keyring here, or enable encryption in the cluster",
			"this host has a key, but there is none on PEER")
	case p.encrypted && len(h.Keys) == 0, refused("is not encrypted"):
		add("key", Problem, keyFix, "this host does not encrypt, but encryption is required by PEER")
	case len(h.Keys) > 0 && (p.encrypted && p.tcpErr != nil && !p.timedOut() || refused("decrypt")):
		add("key", Problem, keyFix, "this host's keys (primary %s) do not match those of PEER", keyring.ID(h.Keys[0]))
	case p.members != nil && !p.encrypted && len(h.Keys) > 0 && !h.AcceptPlain:
		add("key", Problem, "set encryption.accept_plain until every member encrypts",
			"this host rejects plain text, which is still sent by PEER")
	case isMember:
		add("key", OK, "", "%s", map[bool]string{true: "the key is accepted", false: "encryption is off"}[h.sendKey() != nil])
		p.judgeName(h, add)
	case p.udp && !p.connected:
		add("tcp", Problem, fmt.Sprintf("allow TCP to port %d in the firewalls of this host and that one", p.addr.Port()),
			"TCP to PEER is blocked, while UDP works: %s", dialError(p.tcpErr))
		return true
	case p.udp && p.members == nil:
		add("tcp", Problem, "read that member's log; look for a proxy or an MTU mismatch in between",
			"TCP connects to PEER, but no member list arrives: %s", cmp.Or(p.refusal, fmt.Sprint(p.tcpErr)))
		return true
	default:
		e.judgeSilent(p, add)
		return false
	}
	add(p.source(), OK, "", "reached PEER")
	add("cluster", OK, "", "the cluster name %q is accepted", h.Cluster)
	return isMember && (p.encrypted || len(h.Keys) == 0 || h.AcceptPlain)
}

// source is the check that reports whether p can be reached.
func (p *peer) source() string {
	if p.seed {
		return "seeds"
	}
	return "members"
}

func dialError(err error) string {
	if errors.Is(err, syscall.ECONNREFUSED) {
		return "connection refused"
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	return "no response"
}

// judgeSilent reports an address at which no agent responded. One dead seed among live ones does no harm.
func (e *evidence) judgeSilent(p *peer, add adder) {
	m, _ := e.listedAt(p.addr)
	result := Warning
	if m.Live || !e.hasListing() {
		result = Problem
	}
	text := "cannot reach PEER by UDP or TCP: " + dialError(p.tcpErr)
	fix := "start the agent there, correct the address, or open its port for both UDP and TCP"
	switch {
	case p.members != nil:
		text = "PEER runs plain memberlist, and lists no heartbeat agent"
		fix = "correct the seed, unless this is to be the first agent of that cluster"
	case p.connected:
		text = "PEER accepted a connection, but did not respond like a heartbeat agent"
		fix = "give a member's gossip port (7946 by default), not its API port; " +
			"if the seed runs plain memberlist, set cluster.name to its label"
	}
	if !p.seed {
		fix = "check that the agent there is running, and that its port is open for both UDP and TCP"
	}
	add(p.source(), result, fix, "%s", strings.Replace(text, "PEER", placeholder, 1))
}

func (p *peer) judgeName(h *Host, add adder) {
	for _, m := range p.members {
		if m.Name == h.Name && m.Live && m.Addr != h.Advertise {
			add("name", Problem, "set another node.name; if that member is this host at an old address, wait until it is failed",
				"the name %s belongs to the live member at %s, and this host advertises %s", h.Name, m.Addr, h.Advertise)
			return
		}
	}
	add("name", OK, "", "no other member is named %s", h.Name)
}

// judgePaths reports on UDP and TCP in both directions.
func (e *evidence) judgePaths(h *Host, p *peer, add adder) {
	ip, port := h.Advertise.Addr(), h.Advertise.Port()
	addressFix := "set network.advertise to an address of this host that members can reach"
	if p.checkup != nil && p.checkup.Addr.Addr() != ip {
		addressFix += fmt.Sprintf(" (they see its packets come from %s)", p.checkup.Addr.Addr())
	}
	openFix := func(protocol string) string {
		fix := fmt.Sprintf("allow incoming %s to port %d in this host's firewall and security group", protocol, port)
		if !h.Local[ip] && !ip.IsLoopback() {
			fix += fmt.Sprintf(", and forward it from %s", ip)
		}
		return fix
	}
	tcpIn, tcpBlocked := p.tcpIn == wire.CallbackAnswered, p.tcpIn == wire.CallbackFailed && !p.loss.explainsTCP()
	// A stalled agent holds the port and answers nothing, which looks like a firewall from outside.
	agentFix := ""
	if e.portInUse && !tcpIn {
		agentFix = fmt.Sprintf("check that this node's agent is what listens on %s, and that it is not stalled or stopped "+
			"(`heartbeat health` must respond); otherwise ", h.Bind)
	}
	switch {
	case !p.udp:
		add("udp", Problem, fmt.Sprintf("allow UDP to port %d, and its replies, in the firewalls of this host and that one",
			p.addr.Port()), "UDP to PEER is blocked, while TCP works")
		return
	case !routable(p.addr.Addr(), ip):
		add("advertise", Problem, addressFix+", and network.bind to that address or 0.0.0.0",
			"the advertised address %s is local to this host and unreachable from PEER", h.Advertise)
		return
	case !p.calledBack:
		add("udp", Unchecked, "", "outgoing UDP to PEER works; incoming UDP was not tested")
		return
	case p.tcpIn == wire.CallbackForbidden:
		add("advertise", Problem, "add its network to network.allowed on the members, or set network.advertise",
			"the advertised address %s is not allowed by PEER", h.Advertise)
		return
	case !p.udpIn && p.loss.explainsUDP():
		add("udp", Unchecked, lossFix, "no UDP from PEER arrived at %s, which the packet loss can explain", h.Advertise)
	case !p.udpIn && !tcpIn && (tcpBlocked || !h.Local[ip]):
		fix := agentFix + addressFix + ", or " + openFix("UDP and TCP")
		add("advertise", Problem, fix, "the advertised address %s is unreachable from PEER", h.Advertise)
		return
	case !p.udpIn:
		add("udp", Problem, agentFix+openFix("UDP"), "UDP from PEER to %s is blocked", h.Advertise)
	default:
		add("udp", OK, "", "works to and from PEER")
	}
	if p.udpIn || tcpIn {
		add("advertise", OK, "", "%s is reachable from PEER", h.Advertise)
	}
	switch {
	case tcpBlocked:
		add("tcp", Problem, openFix("TCP"), "TCP from PEER to %s is blocked, while UDP works", h.Advertise)
	case p.segmentsLost:
		add("tcp", Problem, "lower the interface's MTU on both hosts to that of the path, or clamp the TCP MSS",
			"full TCP segments do not reach PEER, while short ones do")
	case p.members == nil: // judgeStream has reported the outgoing direction
	case tcpIn:
		add("tcp", OK, "", "works to and from PEER")
	case p.checkup == nil:
		add("tcp", Unchecked, plainFix, "outgoing TCP works; plain memberlist on PEER cannot test incoming TCP")
	case p.loss.explainsTCP():
		add("tcp", Unchecked, lossFix, "incoming TCP from PEER did not succeed, which the packet loss can explain")
	default:
		add("tcp", Unchecked, "try again", "outgoing TCP works; no result for incoming TCP arrived from PEER")
	}
}

func (p *peer) judgeMTU(h *Host, add adder) {
	headers := 48
	if p.addr.Addr().Is4() {
		headers = 28
	}
	fix := func(fits int) string {
		text := fmt.Sprintf("give every link on the path an MTU of at least %d", h.PacketSize+headers)
		if fits >= minPacketSize {
			text += fmt.Sprintf(", or set gossip.packet_size: %d on all members", fits)
		}
		return text
	}
	switch {
	case !p.udp:
	case p.largest == 0 && p.loss.explainsUDP():
		add("mtu", Unchecked, lossFix, "no full packet returned from PEER, which the packet loss can explain")
	case p.largest == 0:
		add("mtu", Unchecked, "try again", "PEER stopped responding during the test")
	case p.largest < h.PacketSize:
		add("mtu", Problem, fix(p.largest), "the MTU of the path to PEER is too small: UDP payloads of %d bytes pass, "+
			"but those of %d (gossip.packet_size) are lost", p.largest, h.PacketSize)
	case p.linkMTU > 0 && p.linkMTU < h.PacketSize+headers:
		add("mtu", Warning, fix(p.linkMTU-headers), "%s has an MTU of %d, so full packets are fragmented", p.linkName, p.linkMTU)
	case p.checkup != nil:
		add("mtu", OK, "", "packets of %d bytes pass to and from PEER", h.PacketSize)
	}
	if p.largest == h.PacketSize && p.checkup == nil {
		add("mtu", Unchecked, plainFix, "outgoing packets of %d bytes pass; plain memberlist on PEER cannot test incoming ones",
			h.PacketSize)
	}
}

// judgeClock allows for the round trip: the peer read its clock at an unknown point of it.
func (p *peer) judgeClock(add adder) {
	switch {
	case !p.udp:
	case p.checkup == nil:
		add("clock", Unchecked, plainFix, "plain memberlist on PEER does not report its time")
	case p.skew.Abs()-p.rtt/2 > maxSkew:
		add("clock", Problem, "synchronize both hosts with NTP (see timedatectl); scheduled jobs and session epochs depend on it",
			"this host's clock is %v %s that of PEER", p.skew.Abs().Round(100*time.Millisecond),
			map[bool]string{true: "ahead of", false: "behind"}[p.skew > 0])
	case p.skew.Abs()+p.rtt/2 > maxSkew:
		add("clock", Unchecked, "try again", "the round trip to PEER was too long to tell whether the skew is under %v", maxSkew)
	default:
		add("clock", OK, "", "within %v of PEER", maxSkew)
	}
}
