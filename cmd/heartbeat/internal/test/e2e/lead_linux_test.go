package e2e

import (
	"fmt"
	"os"
	"testing"

	"heartbeat/simulator/testtier"
)

// leaderHost returns a shell on a host of its own whose agent is the only voter. The agent's process ID is $agent.
func leaderHost(t *testing.T) *readerShell {
	testtier.Need(t, os.Getuid() == 0, "root")
	for _, name := range []string{"bash", "ip", "unshare", "pgrep"} {
		testtier.NeedProgram(t, name)
	}
	t.Parallel()
	sh := newReaderShell(t)
	sh.steps(
		`heartbeat agent --name n1 --bind 127.0.0.1 --data-dir data >agent.log 2>&1 & agent=$!`, "",
		`heartbeat lead voters n1 --new --lease 3s`, "n1 ...")
	return sh
}

// steps takes pairs of a command and its output, as in the manual.
func (sh *readerShell) steps(pairs ...string) {
	for i := 0; i < len(pairs); i += 2 {
		sh.follow(manualStep{pairs[i], pairs[i+1]})
	}
}

const virtualIPs = `echo addresses: $(ip -o address show scope global | awk '{print $2, $4}')`

func TestVirtualIPsFollowCarrier(t *testing.T) {
	testtier.System(t)
	const all = "addresses: eth0 10.0.0.9/24 eth0 fd00::9/64 eth1 10.1.0.9/32"
	leaderHost(t).steps(
		`ip link add eth1 type veth peer name switch1; ip link set eth1 up`, "",
		`heartbeat lead run vip -- heartbeat address 10.0.0.9/24 fd00::9/64 10.1.0.9 --dev eth0 --dev=eth0 --dev eth1 2>log &`, "",
		`cat log`, "warning: not a candidate for vip: interface eth1 has no carrier",
		`ip link set switch1 up`, "",
		virtualIPs, all,
		`ip link set switch down`, "",
		virtualIPs+`; heartbeat lead held vip || echo released`, "addresses: released",
		`ip link set switch up`, "",
		virtualIPs, all,
		`ip address add 10.0.0.1/24 dev eth0 valid_lft 600 preferred_lft 600`, "",
		`heartbeat lead run own -- heartbeat address 10.0.0.1/24 --dev eth0 || echo $?`, "... own address ... 1",
	)
}

// The lead must stay taken for as long as the address is there, however the command that holds it dies.
func TestKilledAddressKeepsTheLead(t *testing.T) {
	testtier.System(t)
	sh := leaderHost(t)
	for command, victim := range map[string]string{
		`heartbeat address 10.0.0.9/24 --dev eth0`:                `$(pgrep -f '^heartbeat address')`,
		`sh -c 'heartbeat address 10.0.0.9/24 --dev eth0; false'`: `$(pgrep -f '^heartbeat address')`,
		`heartbeat address 10.0.0.9/24 --dev=eth0`:                `$(pgrep -f '^heartbeat lead keep'); kill $run`,
	} {
		sh.steps(
			`heartbeat lead run vip --tries 1 -- `+command+` 2>log & run=$!`, "",
			virtualIPs, "addresses: eth0 10.0.0.9/24",
			`kill -KILL `+victim+`; while heartbeat lead held vip; do :; done; `+virtualIPs+` >seen; wait $run || true`, "",
			`cat seen`, "addresses:")
	}
}

func TestLeadRunInASandbox(t *testing.T) {
	testtier.System(t)
	_, err := os.Stat("/proc/self/ns/time")
	testtier.Need(t, err == nil, "time namespaces")
	sh := leaderHost(t)
	sh.steps(`echo 0 >id; echo 'mount --bind id /proc/sys/kernel/random/boot_id && exec "$@"' >other-boot`, "")
	for _, sandbox := range []string{
		"unshare --time --boottime 86400", "unshare --time --boottime -20", "unshare --mount sh other-boot",
	} {
		sh.steps(
			sandbox+` heartbeat lead run job -- sleep 1234 2>log & run=$!`, "",
			`pgrep -cf '^sleep 1234' || true`, "1",
			// Without renewals the command must be gone one lease later, even though `lead run` is paused.
			`kill -STOP $agent $run; sleep 3; pgrep -cf '^sleep 1234' >seen || true; kill -CONT $agent $run`, "",
			`cat seen`, "0",
			`kill $run; wait $run || true`, "")
	}
}

// The first host is granted the lease and never learns of that. The grant would reach it by TCP, so that is cut too.
func TestJobRunsAlthoughTheFirstHostGetsNoReplies(t *testing.T) {
	testtier.System(t)
	testtier.NeedProgram(t, "nft")
	const job = `heartbeat lead run job --keep 8s %s -- sh -c 'echo "%s after [$HEARTBEAT_LEAD_BEFORE]" >>runs' 2>>log`
	leaderHost(t).steps(
		`heartbeat agent --name n2 --bind 127.0.0.2 --set api.address=127.0.0.2:7980 --join 127.0.0.1 >n2.log 2>&1 &`, "",
		`heartbeat lead run other --address 127.0.0.2:7980 -- true 2>/dev/null; echo $?`, "0",
		`nft 'add table ip t; add chain ip t in { type filter hook input priority 0; }; `+
			`add rule ip t in ip daddr 127.0.0.2 th dport 7946 drop'`, "",
		fmt.Sprintf(job, "--address 127.0.0.2:7980", "n2")+" &", "",
		`heartbeat leads | grep -c '^job .*n2' || true`, "1",
		fmt.Sprintf(job, "", "n1")+" &", "",
		`cat runs`, "n1 after []")
}
