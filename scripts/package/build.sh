#!/usr/bin/env bash
# Makes a .deb, an .rpm and a .tar.gz for each architecture, with their checksums:
#
#   build.sh FOLDER VERSION NATIVE ARCH=PROGRAM...
#
# NATIVE is the program for this machine, which prints the completions.
set -euo pipefail
cd "$(dirname "$0")/../.."
umask 022
export LC_ALL=C TZ=UTC

out=$1 version=${2#v} native=$3
shift 3

# The same sources make the same packages.
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(scripts/package/source.sh time)}

# A package's version must sort as time goes on: candidates before their release (1.2~rc1), and the commits that
# git describe counts after it (1.2+5.g3c4d5e6).
PACKAGE_VERSION=$(sed -E 's/-([0-9]+)-g([0-9a-f]+)/+\1.g\2/; s/-dirty$/+dirty/; s/-/~/g' <<<"$version")
export PACKAGE_VERSION

rm -rf "$out"
mkdir -p "$out"
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
export LICENSES=$tree/licenses
scripts/package/licenses.sh "$LICENSES"
for pair in "$@"; do
	arch=${pair%%=*} program=${pair#*=}
	for prefix in /usr /usr/local; do
		HOME=/nowhere PREFIX=$prefix DESTDIR=$tree/$arch$prefix scripts/package/install.sh install "$program" "$native"
	done
	gzip -9n "$tree/$arch/usr/usr/share/man/man1/heartbeat.1"
	find "$tree/$arch" -exec touch --no-dereference --date="@$SOURCE_DATE_EPOCH" {} +
	for format in deb rpm; do
		ARCH=$arch TREE=$tree/$arch/usr ${GO:-go} tool -modfile=scripts/package/nfpm.mod nfpm package \
			--config scripts/package/nfpm.yaml --packager $format --target "$out" >/dev/null
	done
	# Unpacked in /usr/local, without its first folder, it is what make install does.
	name=heartbeat-$PACKAGE_VERSION-linux-$arch
	tar -C "$tree/$arch/usr/local/usr/local" --transform "s,^\.,$name," --sort=name --owner=0 --group=0 --numeric-owner -c . | gzip -n >"$out/$name.tar.gz"
done
cd "$out"
sha256sum -- * >SHA256SUMS
ls -l
