//go:build system

package e2e

import (
	"testing"

	"heartbeat/simulator/testtier"
)

// systemd's ProcSubset=pid hides /proc/net.
func TestRootIsAdminWithAReducedProc(t *testing.T) {
	testtier.System(t)
	hostWithoutPackage(t).steps(
		`mount -t proc -o subset=pid proc /proc; test ! -e /proc/net; HOME=/run/work agent root n1 &`, "",
		`heartbeat tags set by=root >/dev/null && echo changed`, "changed",
		`echo '{{len members}}' | heartbeat render --once - out >/dev/null && cat out`, "1",
	)
}

func TestUnmappedUserIsNotTrusted(t *testing.T) {
	testtier.System(t)
	hostWithoutPackage(t).steps(
		`install -d -o 60900 /var/lib/heartbeat; install -d -o daemon /run/daemon; install -d -o bin /run/bin-home
		HOME=/run/daemon as daemon unshare --map-user=65534 --map-group=65534 heartbeat agent --name n1 --bind 127.0.0.1 \
			--set api.socket=/run/daemon/api >n1.log 2>&1 &`, "",
		`heartbeat members -o names`, "n1",
		`(as bin heartbeat drain) || echo $?`, "... needs the admin role... 4",
		`heartbeat drain --address unix:/run/daemon/api || echo $?`, "... needs the admin role... 4",
		// As with PrivateUsers=yes, the agent's user and the owner of /var/lib/heartbeat look the same.
		`echo x | (as bin unshare --map-current-user heartbeat render --once - /run/bin-home/out) || echo $?`,
		"... unknown in this user namespace... 3",
	)
}

// The kernel may show root as the user of a closed socket.
func TestClosedSocketHasNoOwner(t *testing.T) {
	testtier.System(t)
	hostWithoutPackage(t).steps(
		`HOME=/run/work agent root n1 & agent=$!`, "",
		`heartbeat beat job --every 1h >/dev/null && echo registered`, "registered",
		`kill -STOP $agent
		printf 'POST /v1/drain HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}' |
			(as daemon bash -c 'cat >/dev/tcp/127.0.0.1/7980'); kill -CONT $agent`, "",
		`grep 'API request refused' n1.log`, "...POST /v1/drain... its user is unknown...",
		`heartbeat services job`, "... passing ...",
	)
}

func TestWhyKnowsAWrongAdvertisedAddress(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	const seed = "CLUSTER_SEEDS=10.9.0.1"
	n1 := l.host("10.9.0.1/24").launch("n1")
	l.host("10.9.0.2/24").launch("n2", seed)
	n3 := l.host("10.9.0.3/24").launch("n3", seed)
	eventually(t, n1.sees(3, 0, 0))
	n3.restartWith("NETWORK_ADVERTISE=10.9.0.200")
	eventually(t, n1.says(0, "why n3", "n3 does not answer at 10.9.0.200", "set network.advertise to 10.9.0.3"))
}
