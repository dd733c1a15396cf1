#!/bin/sh
# Runs a command as on a bare machine: PATH has only Go, make and the utilities of a minimal Unix installation.
#
#   scripts/bare.sh make test
set -eu
bare=$(mktemp -d)
trap 'rm -rf "$bare"' EXIT
trap 'exit 130' INT TERM
for name in go gofmt make sh bash awk basename cat chgrp chmod chown cmp cp cut date dd diff dirname echo env expr false \
	find getconf getent grep gzip head id install ln ls mkdir mkfifo mktemp mv nice nohup printf readlink rm rmdir sed seq \
	setsid sleep sort stat stty tail tar tee test timeout touch tr true uname uniq wc xargs yes; do
	# `command -v` prints no path for a program that is also a shell builtin.
	for path in "$(command -v "$name" || true)" "/usr/bin/$name" "/bin/$name"; do
		case $path in /*) [ -x "$path" ] && ln -s "$path" "$bare/$name" && break ;; esac
	done
done
PATH=$bare "$@"
