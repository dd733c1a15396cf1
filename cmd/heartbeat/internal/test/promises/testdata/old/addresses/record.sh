#!/usr/bin/env bash
# Wrote this directory, given builds of 0.3.0, 0.10.0 and 0.11.0: record.sh PROGRAM PROGRAM PROGRAM. It needs Linux and
# root. Each subdirectory has the state of the member n2, on a host that could advertise more than one address.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --net --mount "$0" "$@"
v030=$(realpath "$1") v0100=$(realpath "$2") v0110=$(realpath "$3") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
mount -t tmpfs none /run
touch "$work/hosts"
mount --bind "$work/hosts" /etc/hosts

# hosts N1 N2 SECOND connects n1 and n2 at those addresses, and gives n2 a second network.
hosts() {
	ip -all netns delete
	for host in n1 n2; do
		ip netns add $host
		ip -n $host link set lo up
	done
	ip -n n1 link add eth0 up type veth peer name eth0 netns n2
	ip -n n2 link add eth1 up type veth peer name void
	ip -n n2 link set eth0 up
	ip -n n2 link set void up
	for address in $1; do ip -n n1 address add "$address" dev eth0 nodad; done
	for address in $2; do ip -n n2 address add "$address" dev eth0 nodad; done
	for address in $3; do ip -n n2 address add "$address" dev eth1; done
}

# record NAME PROGRAM SEED [FLAG...] joins n2 to n1, stops it, and copies its state.
record() {
	local name=$1 program=$2 seed=$3
	shift 3
	ip netns exec n1 "$program" agent --name n1 --bind "$seed" --api "unix:$work/n1.sock" &
	local n1=$!
	ip netns exec n2 "$program" agent --name n2 --join "$seed" --api "unix:$work/n2.sock" --data-dir "$work/$name" "$@" &
	local n2=$!
	sleep 6
	"$program" info --address "unix:$work/n2.sock"
	kill $n2
	wait $n2
	kill $n1
	wait $n1
	mkdir -p "$name"
	find "$work/$name" \( -name identity -o -name members.snapshot \) -exec install -m 644 {} "$name" \;
}

# 0.3.0 advertises the address of the default route, and has no identity file.
hosts 10.9.0.1/24 10.9.0.2/24 10.8.0.2/24
ip -n n2 route add default via 10.8.0.254
record 0.3.0-default-route "$v030" 10.9.0.1

# 0.10.0 advertises a name's lowest address, and saves no other.
hosts 10.0.1.1/24 10.0.1.2/24 10.0.2.15/24
ip -n n2 route add default via 10.0.2.2
ip netns exec n2 nft 'add table ip n; add chain ip n pre { type nat hook prerouting priority -100; };
	add rule ip n pre meta l4proto { tcp, udp } th dport 17946 redirect to :7946'
printf '10.0.1.2 me\n10.0.2.15 me\n' >"$work/hosts"
record 0.10.0-lowest "$v0100" 10.0.1.1 --set network.advertise=me --set network.advertise_port=17946

# 0.11.0 advertises the name's address on the way to its seed, in either family.
printf '10.9.0.2 me\nfd00:9::2 me\n' >"$work/hosts"
hosts fd00:9::1/64 '10.9.0.2/24 fd00:9::2/64' ''
record 0.11.0-ipv6 "$v0110" fd00:9::1 --set network.advertise=me
hosts 10.9.0.1/24 '10.9.0.2/24 fd00:9::2/64' ''
record 0.11.0-ipv4 "$v0110" 10.9.0.1 --set network.advertise=me
printf '10.8.0.2 me\n10.9.0.2 me\n' >"$work/hosts"
hosts 10.9.0.1/24 10.9.0.2/24 10.8.0.2/24
record 0.11.0-higher "$v0110" 10.9.0.1 --set network.advertise=me
