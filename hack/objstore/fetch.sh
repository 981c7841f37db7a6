#!/usr/bin/env bash
# Installs an object store server into the user's cache and prints the path of its executable. Progress goes to stderr.
# Exits 3 with a line "NOT RUN: why" if the server's package manager is missing or cannot install it.
#
#   fetch.sh seaweedfs | azurite | fakegcs
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
seaweedfs_version=4.18

not_run() { echo "NOT RUN: $*" >&2; exit 3; }

install_seaweedfs() {
	micromamba create --yes --prefix "$1" --override-channels --channel conda-forge "seaweedfs=$seaweedfs_version"
}
install_azurite() {
	mkdir "$1" && cp "$here"/azurite/package*.json "$1" && (cd "$1" && npm ci --ignore-scripts --no-audit --no-fund)
}
install_fakegcs() {
	CGO_ENABLED=0 go build -C "$here/fakegcs" -trimpath -o "$1/fake-gcs-server" github.com/fsouza/fake-gcs-server
}
checksum() { cksum <"$here/$1" | cut -d' ' -f1; }

server=${1:-}
case $server in
seaweedfs) pin=$seaweedfs_version installer=micromamba executable=bin/weed ;;
azurite)
	command -v node >/dev/null || not_run "there is no node on the PATH to run Azurite with"
	pin=$(checksum azurite/package-lock.json) installer=npm executable=node_modules/.bin/azurite-blob
	;;
fakegcs) pin=$(checksum fakegcs/go.mod) installer=go executable=fake-gcs-server ;;
*) echo "usage: $0 seaweedfs | azurite | fakegcs" >&2; exit 2 ;;
esac

cache=${XDG_CACHE_HOME:-$HOME/.cache}/highwater/objstore
dir=$cache/$server-$pin
if [ ! -x "$dir/$executable" ]; then
	command -v "$installer" >/dev/null || not_run "there is no $installer on the PATH to install $server with"
	mkdir -p "$cache"
	part=$(mktemp -d "$cache/part.XXXXXX")
	trap 'rm -rf "$part"' EXIT
	echo "$server: installing with $installer into $dir" >&2
	if ! "install_$server" "$part/${dir##*/}" >"$part/log" 2>&1; then
		tail -n 20 "$part/log" >&2
		not_run "$installer could not install $server"
	fi
	# The rename fails if a concurrent run has finished first.
	mv "$part/${dir##*/}" "$cache/" 2>"$part/log" || [ -x "$dir/$executable" ] || { cat "$part/log" >&2; exit 1; }
fi
echo "$dir/$executable"
