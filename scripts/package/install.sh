#!/usr/bin/env bash
# Lays the program and what belongs to it below PREFIX, or takes it away again:
#
#   install.sh install|uninstall PROGRAM [NATIVE]
#
# `make install`, `make uninstall` and the packages all use it. NATIVE is the same
# program for this machine, when PROGRAM is for another.
#
#   PREFIX    where it is used from: /usr/local, or a folder in your own home
#   DESTDIR   a folder to put before every path, for who makes packages
#   LICENSES  the license texts, if they are not beside PROGRAM
set -euo pipefail
umask 022
cd "$(dirname "$0")/../.."

die() { echo "make install: $*" >&2; exit 2; }

action=${1:-} program=${2:-} native=${3:-${2:-}}
home=${HOME:-/nowhere} dest=${DESTDIR:-} prefix=${PREFIX:-/usr/local}
case $prefix in "~" | "~/"*) prefix=$home${prefix#"~"} ;; esac # not every shell does it behind PREFIX=
prefix=${prefix%/}
case $prefix in
*[!A-Za-z0-9/._+@-]*) die "PREFIX=$prefix contains a character that is special to systemd or the shell: use letters, digits and / . _ + @ -" ;;
/*) ;;
*) die "PREFIX=$prefix is not an absolute path: use one such as /usr/local or $home/.local" ;;
esac

case $prefix/ in
"$home"/*) # the agent of one user
	config=${XDG_CONFIG_HOME:-$home/.config}/heartbeat state=${XDG_CONFIG_HOME:-$home/.config}/heartbeat
	unit=scripts/package/heartbeat-user.service units=$prefix/share/systemd/user systemctl="systemctl --user" ;;
/home/* | /root/*)
	die "PREFIX=$prefix is in another user's home: run it as that user, without sudo" ;;
*) # the agent of the machine
	config=/etc/heartbeat state=/var/lib/heartbeat
	unit=docs/heartbeat.service units=$prefix/lib/systemd/system systemctl=systemctl ;;
esac
doc=$prefix/share/doc/heartbeat

# adapted prints a file of the repository with the folders of this installation.
adapted() {
	sed -e "s|/usr/local/|$prefix/|g" -e "s|/etc/heartbeat|$config|g" -e "s|/var/lib/heartbeat|$state|g" -e "s|systemctl reload|$systemctl reload|" "$@"
}

guides() (cd docs && find . -type f ! -name '*.gz' ! -name '.*')
manpage() { awk -f scripts/package/manpage.awk docs/reference/cli.md | adapted; }

# put MODE FILE COMMAND... makes FILE of what the command prints, or removes it.
put() {
	local file=$dest$2
	if [ "$action" = uninstall ]; then
		rm -f "$file"
		return
	fi
	[ -d "${file%/*}" ] || mkdir -p "${file%/*}"
	"${@:3}" >"$made"
	install -m "$1" "$made" "$file" # a running agent keeps the program that it was started from
}

case $action in
install) [ -x "$program" ] || die "there is no program ${program:-to install}: run make build first" ;;
uninstall) ;;
*) die "say install or uninstall" ;;
esac
target=$dest$prefix/bin
while [ ! -e "$target" ]; do target=$(dirname "$target"); done
[ -w "$target" ] || die "you may not write to $target: run sudo make $action, or use PREFIX=$home/.local to install for yourself"
made=$(mktemp)
trap 'rm -f "$made"' EXIT

put 755 "$prefix/bin/heartbeat" cat "$program"
simulator=$(dirname "$program")/heartbeat-simulator # optional: see the Makefile
if [ "$action" = uninstall ] || [ -x "$simulator" ]; then
	put 755 "$prefix/bin/heartbeat-simulator" cat "$simulator"
else
	rm -f "$dest$prefix/bin/heartbeat-simulator" # of an earlier version
fi
put 644 "$prefix/share/bash-completion/completions/heartbeat" "$native" completion bash
put 644 "$prefix/share/zsh/site-functions/_heartbeat" "$native" completion zsh
put 644 "$prefix/share/fish/vendor_completions.d/heartbeat.fish" "$native" completion fish
put 644 "$units/heartbeat.service" adapted "$unit"
if [ "$systemctl" = systemctl ]; then
	put 644 "$units/heartbeat-tasks.service" adapted docs/heartbeat-tasks.service
	put 644 "$prefix/lib/sysusers.d/heartbeat.conf" cat scripts/package/sysusers.conf
	put 644 "$prefix/lib/tmpfiles.d/heartbeat.conf" adapted scripts/package/tmpfiles.conf
fi
put 644 "$prefix/share/man/man1/heartbeat.1" manpage
if [ "$action" = install ]; then
	mkdir -p "$dest$doc"
	guides | tar -C docs -cf - -T - | tar -C "$dest$doc" --no-same-owner -xf -
	chmod -R u=rwX,go=rX "$dest$doc"
elif [ -d "$dest$doc" ]; then
	guides | (cd "$dest$doc" && xargs rm -f)
fi
licenses=${LICENSES:-$(dirname "$program")/THIRD_PARTY_LICENSES}
if [ "$action" = uninstall ] || [ -n "${LICENSES:-}" ] || [ -e "$licenses" ]; then # `make agent` writes none
	put 644 "$doc/THIRD_PARTY_LICENSES" cat "$licenses"
fi
put 644 "$doc/docker-compose.yml" cat docker-compose.yml
put 644 "$doc/Dockerfile" scripts/package/dockerfile.sh
put 644 "$doc/CHANGELOG.md" sed 's,](docs/,](,g' CHANGELOG.md
# The units and the sample configuration name these pages at the top.
for page in alerts.yaml configuration.md heartbeat.yaml; do
	put 644 "$doc/$page" cat "docs/reference/$page"
done
put 644 "$prefix/share/heartbeat/agent.yaml" adapted scripts/package/agent.yaml

# The configuration is a copy, which is the operator's: changed, it outlives the program.
if [ "$action" = uninstall ]; then
	adapted scripts/package/agent.yaml >"$made"
	if cmp -s "$made" "$dest$config/agent.yaml"; then
		rm "$dest$config/agent.yaml"
	elif [ -e "$dest$config/agent.yaml" ]; then
		echo "keeping $dest$config/agent.yaml, which was modified"
	fi
	[ ! -d "$dest$doc" ] || find "$dest$doc" -depth -type d -empty -delete
	for folder in "$prefix/share/heartbeat" "$config/services" "$config/tasks" "$config"; do
		[ ! -d "$dest$folder" ] || [ -n "$(ls -A "$dest$folder")" ] || rmdir "$dest$folder"
	done
	exit
fi
if [ "$systemctl" != systemctl ] && [ ! -e "$dest$config/agent.yaml" ]; then # the machine's is made with its folder
	mkdir -p "$dest$config"
	install -m 644 "$made" "$dest$config/agent.yaml"
fi
if [ -z "$dest" ]; then
	echo "installed $prefix/bin/heartbeat"
	echo "to run it as a service, see $units/heartbeat.service"
	case :$PATH: in
	*:"$prefix/bin":*) ;;
	*) echo "$prefix/bin is not in your PATH: log in again, or run export PATH=$prefix/bin:\$PATH" ;;
	esac
fi
