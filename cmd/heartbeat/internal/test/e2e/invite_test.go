//go:build unix

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/simulator/testtier"
)

// newHost prepares an agent with the default keyring that shares no file with another.
func newHost(t *testing.T, name string, env ...string) *agent {
	a := newAgent(t, name, append([]string{"ENCRYPTION_KEYRING="}, env...)...)
	a.env = append(a.env, "XDG_STATE_HOME="+t.TempDir())
	return a
}

func (a *agent) awaitReady() {
	a.t.Helper()
	eventually(a.t, func() error {
		info, err := a.client.Info(a.t.Context())
		if err == nil && !info.Ready {
			err = fmt.Errorf("%s is not ready: %s", a.name, info.ReadyReason)
		}
		return err
	})
}

// invite returns the agent's flags from the printed line.
func (a *agent) invite(flags ...string) []string {
	a.t.Helper()
	a.awaitReady()
	out, errs, status := heartbeat(a.t, nil, append([]string{"--address", a.api, "invite"}, flags...)...)
	line, found := strings.CutPrefix(out, "heartbeat agent ")
	if status != 0 || !found || strings.Count(out, "\n") != 1 {
		a.t.Fatalf("invite exits with %d: %s%s", status, out, errs)
	}
	return strings.Fields(line)
}

// repair runs `heartbeat join` with the flags of an invitation.
func (a *agent) repair(invited []string) (output string, status int) {
	return a.command(append([]string{"join"}, invited[1:]...)...)
}

func (a *agent) halt() {
	a.t.Helper()
	if err := a.stop(); err != nil {
		a.t.Fatal(err)
	}
}

// keyID returns the ID of the running agent's primary key.
func (a *agent) keyID() (id string) {
	a.t.Helper()
	eventually(a.t, func() error {
		keys, err := a.client.Keys(a.t.Context())
		if err == nil {
			id = keys[0].ID
		}
		return err
	})
	return id
}

// formerKeyIDs returns the IDs of the primary keys that the agent has kept aside.
func (a *agent) formerKeyIDs() (ids []string) {
	files, _ := filepath.Glob(filepath.Join(a.home, config.OwnKeyringName+".replaced-*"))
	for _, file := range files {
		ring, err := gossip.LoadKeyring(file)
		if err != nil {
			a.t.Fatal(err)
		}
		ids = append(ids, ring.List()[0].ID)
	}
	return ids
}

func TestAnyMemberInvitesAHost(t *testing.T) {
	t.Parallel()
	ring := keyring(t)
	n1 := newHost(t, "n1", "CLUSTER_NAME=shop", "ENCRYPTION_KEYRING="+ring)
	n2, n3 := newHost(t, "n2"), newHost(t, "n3")
	n1.start()
	first := n1.invite()
	n2.run(first...)
	eventually(t, n1.sees(2, 0, 0))
	eventually(t, n1.logged("`heartbeat invite`", "POST /v1/invitations", `"newcomer":"n2"`))
	n2.awaitReady()

	refusal := newHost(t, "n4").fails(first...)
	wantIn(t, refusal, "the invitation was refused", "spent or expired", "heartbeat invite")

	var parts struct{ Command, Address, Code string }
	out, _ := n2.command("invite", "-o", "json")
	if err := json.Unmarshal([]byte(out), &parts); err != nil {
		t.Fatal(out)
	}
	n3.env = append(n3.env, "HEARTBEAT_INVITE="+parts.Code)
	n3.run("--join", parts.Address)
	eventually(t, n1.sees(3, 0, 0))
	eventually(t, n3.sees(3, 0, 0))

	// The first command line restarts a host, and so does none.
	for _, flags := range [][]string{first, nil} {
		n2.halt()
		eventually(t, n1.sees(2, 0, 1))
		n2.run(flags...)
		eventually(t, n1.sees(3, 0, 0))
		eventually(t, n2.sees(3, 0, 0))
	}
	n2.halt()
	if err := os.WriteFile(filepath.Join(n2.home, "invitation"), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	n2.run(first...)
	eventually(t, n2.sees(3, 0, 0))

	// A second agent on that host gets the cluster's name with the key.
	neighbor := newHost(t, "neighbor", "CLUSTER_SEEDS="+parts.Address)
	neighbor.env = append(neighbor.env, n2.env[len(n2.env)-1])
	neighbor.start()
	eventually(t, n1.sees(4, 0, 0))

	shown, _, _ := heartbeat(t, n2.env, "config", "show")
	wantIn(t, strings.Join(strings.Fields(shown), " "), "cluster.name shop invitation")

	var keys []string
	if data, err := os.ReadFile(ring); err != nil || json.Unmarshal(data, &keys) != nil {
		t.Fatal(err)
	}
	logs := n1.output() + n2.output() + n3.output() + refusal
	for _, secret := range []string{keys[0], first[3], parts.Code} {
		if strings.Contains(logs, secret) {
			t.Errorf("a log has the secret %s", secret)
		}
	}
	if copies, _ := filepath.Glob(filepath.Join(n1.home, "*keyring*")); copies != nil {
		t.Errorf("the given keyring was copied to %s", copies)
	}
}

func TestNewcomerWaitsForItsSeed(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	n1, n2 := newHost(t, "n1"), newHost(t, "n2")
	seed := n1.start().Advertise
	seeds := filepath.Join(t.TempDir(), "seeds")
	if err := os.WriteFile(seeds, []byte("127.0.0.1:1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n2.run("--join", newHost(t, "not-the-issuer").start().Advertise, "--join", "file:"+seeds, "--invite", n1.invite()[3])
	eventually(t, n2.logged("cannot redeem the invitation yet"))
	if err := os.WriteFile(seeds, []byte(seed), 0o600); err != nil {
		t.Fatal(err)
	}
	eventually(t, n1.sees(2, 0, 0))
}

// The newcomer has got the grant, and has not saved it.
func TestInterruptedNewcomerKeepsItsUse(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	n1, n2 := newHost(t, "n1", "CLUSTER_NAME=shop"), newHost(t, "n2")
	n1.start()
	invited := n1.invite()
	wantIn(t, n2.fails(append(invited, "--set", "cluster.name=other")...), `the invitation is to cluster "shop"`)
	wantIn(t, newHost(t, "n3").fails(invited...), "refused")
	n2.run(invited...)
	eventually(t, n1.sees(2, 0, 0))
}

func TestPortAnswersAsBeforeWithoutAnInvitation(t *testing.T) {
	t.Parallel()
	n1 := newHost(t, "n1")
	addr := n1.start().Advertise
	answer := func() string {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprint(conn, "\x16\x03\x01\x00\x04\xff\x00\x00\x00")
		text, _ := io.ReadAll(conn)
		return string(text)
	}
	const refusal = "message type 22 is not valid"
	wantIn(t, answer(), refusal)
	invited := n1.invite()
	if got := answer(); strings.Contains(got, refusal) {
		t.Errorf("with an open invitation, the answer is %q", got)
	}
	newHost(t, "n2").run(invited...)
	eventually(t, n1.sees(2, 0, 0))
	wantIn(t, answer(), refusal)
}

func TestRebuiltHostIsReportedAndRepaired(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	for _, cluster := range []string{"", "shop"} {
		t.Run("cluster="+cluster, func(t *testing.T) {
			t.Parallel()
			n1, n2, n3 := newHost(t, "n1", "PROFILE=local", "CLUSTER_NAME="+cluster), newHost(t, "n2", "PROFILE=local"), newHost(t, "n3", "PROFILE=local")
			n1.start()
			invited := n1.invite("--uses", "2")
			n2.run(invited...)
			n3.run(invited...)
			for _, a := range []*agent{n1, n2, n3} {
				eventually(t, a.sees(3, 0, 0))
			}
			n3.halt() // it is nobody's seed, and has not failed
			n3.home = t.TempDir()
			n3.env = append(n3.env, "HEARTBEAT_DATA_DIR="+n3.home)
			n3.start()
			generated := n3.keyID()
			eventually(t, n2.reports("other_key"))
			eventually(t, n3.reports("other_key_peers"))
			for _, a := range []*agent{n2, n3} {
				out, _ := a.command("status", "-o", "json")
				wantIn(t, out, "`heartbeat invite`", "`heartbeat join ADDRESS --invite CODE`")
			}

			if out, status := n3.repair(n2.invite()); status != 0 {
				t.Fatalf("join exits with %d: %s", status, out)
			}
			for _, a := range []*agent{n1, n2, n3} {
				eventually(t, a.sees(3, 0, 0))
				eventually(t, a.reports())
			}
			if former := n3.formerKeyIDs(); len(former) != 1 || former[0] != generated {
				t.Errorf("it has kept the keys %s, want %s", former, generated)
			}
			n3.halt()
			n3.start()
			eventually(t, n3.sees(3, 0, 0))
		})
	}
}

func TestInvitationTakesNoMemberFromItsCluster(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	n1, n2, other := newHost(t, "n1"), newHost(t, "n2"), newHost(t, "other")
	n1.start()
	other.start()
	n2.run(n1.invite()...)
	eventually(t, n2.sees(2, 0, 0))
	key, invited := n2.keyID(), other.invite()

	// A stranger that keeps trying does not alarm the cluster.
	stranger := newAgent(t, "stranger", "CLUSTER_SEEDS="+n1.invite()[1])
	stranger.start()
	eventually(t, stranger.logged(`"attempt":5`))
	eventually(t, n1.reports())
	stranger.halt()

	out, status := n2.repair(invited)
	if wantIn(t, out, "member of another cluster"); status != 1 || n2.keyID() != key {
		t.Errorf("join exits with %d", status)
	}
	n2.halt()
	wantIn(t, n2.fails(invited...), "member of another cluster")

	// The code is not spent, and moves the host once it reaches no member.
	n1.halt()
	n2.run(invited...)
	eventually(t, func() error { return contains(n2.keyID(), other.keyID()) })
	eventually(t, other.prints("n2", "members", "--state", "alive"))
	if former := n2.formerKeyIDs(); len(former) != 1 || former[0] != key {
		t.Errorf("it has kept the keys %s, want %s", former, key)
	}
}

func TestNodeThatHasLeftInvitesWithANewKey(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	n1, n2, n3 := newHost(t, "n1"), newHost(t, "n2"), newHost(t, "n3")
	n1.start()
	n2.run(n1.invite()...)
	eventually(t, n2.sees(2, 0, 0))
	if out, status := n2.command("leave"); status != 0 {
		t.Fatal(out)
	}
	awaitExit(t, n2.name, n2.done)
	n2.start()
	if n2.keyID() != n1.keyID() {
		t.Error("it could not join again")
	}
	n3.run(n2.invite()...)
	eventually(t, n3.sees(2, 0, 0))
	if n3.keyID() == n1.keyID() {
		t.Error("the new cluster has the key of the former one")
	}
}

// takenBack returns n1, which left and started again, and n2, which has taken it back into their cluster.
func takenBack(t *testing.T) (n1, n2 *agent) {
	t.Helper()
	n1, n2 = newHost(t, "n1"), newHost(t, "n2")
	n1.start()
	invited := n1.invite()
	n2.run(invited...)
	eventually(t, n1.sees(2, 0, 0))
	if out, status := n1.command("leave"); status != 0 {
		t.Fatal(out)
	}
	awaitExit(t, n1.name, n1.done)
	n2.halt()
	n1.start()
	n2.run(invited...) // n1 is its seed
	eventually(t, n1.sees(2, 0, 0))
	return n1, n2
}

func TestNodeThatIsTakenBackInvitesOnlyAfterAJoin(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	n1, n2 := takenBack(t)
	n3 := newHost(t, "n3")
	for range 2 {
		n1.awaitReady()
		out, status := n1.command("invite")
		if wantIn(t, strings.Join(strings.Fields(out), " "), "has taken it back"); status != 1 {
			t.Fatalf("invite exits with %d", status)
		}
		n1.halt()
		n1.start()
	}
	if out, status := n1.command("join", n2.gossipAddress().String()); status != 0 {
		t.Fatal(out)
	}
	n3.run(n1.invite()...)
	eventually(t, n3.sees(3, 0, 0))
}

func TestRotationWaitsForAnInvitedHost(t *testing.T) {
	t.Parallel()
	n1, n2 := newHost(t, "n1"), newHost(t, "n2")
	n1.start()
	code, err := gossip.ParseInvitationCode(n1.invite()[3])
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "keyring.json")
	save := func(g gossip.InvitationGrant) error {
		_, err := gossip.CreateKeyring(path, g.Keys[0])
		return err
	}
	issuer, claim := []netip.AddrPort{n1.gossipAddress()}, gossip.InvitationClaim{Node: "n2", Ticket: "a ticket"}
	if err := gossip.RedeemInvitation(t.Context(), new(net.Dialer).DialContext, issuer, code, claim, save); err != nil {
		t.Fatal(err)
	}
	out, status := n1.command("keys", "rotate")
	if wantIn(t, strings.Join(strings.Fields(out), " "), "n2: has used an invitation"); status != 1 {
		t.Fatalf("the rotation exits with %d", status)
	}
	n2.run("--join", issuer[0].String(), "--keyring", path)
	eventually(t, n1.sees(2, 0, 0))
	n2.awaitReady()
	if out, status := n1.command("keys", "rotate"); status != 0 || n2.keyID() != n1.keyID() {
		t.Errorf("the resumed rotation exits with %d: %s", status, out)
	}
}

func TestSavedMembersDoNotCountAsSeedsOfANodeThatIsTakenBack(t *testing.T) {
	t.Parallel()
	n1, n2 := takenBack(t)
	own := n1.gossipAddress().String()
	inviteWithSeed := func(seed string) (status int) {
		n1.halt()
		joins := strings.Count(n1.output(), "joined the cluster")
		n1.run("--join", seed)
		eventually(t, func() error {
			if strings.Count(n1.output(), "joined the cluster") == joins {
				return errors.New("n1 has not joined")
			}
			return nil
		})
		n1.awaitReady()
		_, status = n1.command("invite")
		return status
	}
	if status := inviteWithSeed(own); status != 1 {
		t.Errorf("invite exits with %d on a node that is its own seed", status)
	}
	if status := inviteWithSeed(n2.gossipAddress().String()); status != 0 {
		t.Errorf("invite exits with %d on a node whose seed is a member", status)
	}
}

func TestJoinRefusesToMoveAVoter(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	n1, voter := newHost(t, "n1"), newHost(t, "voter")
	n1.start()
	voter.start()
	voter.awaitReady()
	if out, status := voter.command("lead", "voters", "voter", "--new"); status != 0 {
		t.Fatal(out)
	}
	key := voter.keyID()
	out, status := voter.repair(n1.invite())
	if wantIn(t, out, "a voter's state"); status != 1 || voter.keyID() != key {
		t.Errorf("join exits with %d", status)
	}
}

// Nothing is sent, so nothing needs to listen.
func TestSecretsAreNotSentInPlainHTTP(t *testing.T) {
	t.Parallel()
	key := write(t, 0o600, "EBESExQVFhcYGRobHB0eHw==")
	for _, command := range []string{"keys install " + key, "invite", "join 127.0.0.1:1 --invite " + strings.Repeat("A", 26)} {
		_, errs, status := heartbeat(t, nil, append(strings.Fields(command), "--address", "agent.invalid:7980")...)
		if wantIn(t, strings.Join(strings.Fields(errs), " "), "is not sent in plain HTTP beyond loopback"); status != 2 {
			t.Errorf("%s exits with %d", command, status)
		}
	}
}
