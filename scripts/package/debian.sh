#!/usr/bin/env bash
# Prints the path of a small Debian with systemd and rpm, in which packages and the
# unit are tried. It is made when there is none yet (root, mmdebstrap, a minute or
# more) and kept in the cache of the user. It keeps Debian's package lists, so tests can simulate `apt upgrade` offline.
set -euo pipefail

# With the argument "shop", it is the Debian of docs/start/three-hosts.md instead, with that page's servers.
packages=systemd-sysv,passwd,rpm
[ "${1:-}" != shop ] || packages=systemd-sysv,passwd,nginx-light,haproxy,procps,curl,iproute2
root=${XDG_CACHE_HOME:-$HOME/.cache}/heartbeat/debian-bookworm-lists-${packages//,/-} # another choice is another folder
if [ ! -d "$root" ]; then
	mkdir -p "$(dirname "$root")"
	half=$(mktemp -d "$root.XXXXXX")
	trap 'rm -rf "$half"' EXIT
	mmdebstrap --quiet --variant=apt --include=$packages --format=directory \
		--dpkgopt=force-unsafe-io --skip=cleanup/apt/lists --dpkgopt='path-exclude=/usr/share/locale/*' \
		bookworm "$half/root" >&2
	mv -T "$half/root" "$root" 2>/dev/null || [ -d "$root" ] # somebody else was quicker
fi
echo "$root"
