#!/bin/sh
# Builds the example and runs six nodes in three racks until it is stopped. README.md is the guide.
set -eu
cd "$(dirname "$0")"
dir=$HOME/blobstore-demo
mkdir "$dir" || { echo "stop the previous demo, or remove $dir" >&2; exit 1; }
pids=
trap 'kill $pids 2>/dev/null || true; wait; rm -r "$dir"' EXIT
trap 'exit 0' HUP INT TERM
go build -o "$dir/blobstore" .
for i in 1 2 3 4 5 6; do
	"$dir/blobstore" -name n$i -rack rack$(((i + 1) / 2)) -dir "$dir/n$i" -delay 10s \
		-port 870$i -gossip-port 770$i -join 127.0.0.1:7701,127.0.0.1:7703 2>"$dir/n$i.log" &
	pids="$pids $!"
	echo $! >"$dir/n$i.pid"
done
# A node reports a blob as not found only once it has joined the others.
for i in 1 2 3 4 5 6; do
	curl -s --retry 30 --retry-delay 1 --retry-connrefused "127.0.0.1:870$i/blobs/$(printf %064d 0)" |
		grep -q 'blob not found' || { echo "n$i did not start:" | cat - "$dir/n$i.log" >&2; exit 1; }
done
echo "n1 to n6 are ready on ports 8701 to 8706"
wait
