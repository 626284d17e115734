#!/bin/sh
# Runs the client's tests as Windows programs, under Wine, with no network but loopback.
# Needs root, and a Debian system with mmdebstrap and iproute2.
#
#	.ci/windows.sh                         the packages of client-packages.txt
#	.ci/windows.sh ./lang/... -run Case    packages and flags for go test
set -eu

root=$(cd "$(dirname "$0")/.." && pwd -P)
script=$root/.ci/windows.sh
tree=$root/bin/wine

# Wine gets a Debian tree of its own, which fixes its version and leaves the host unchanged.
build_tree() {
	# shellcheck disable=SC2016 # apt-get expands the field
	mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)

	rm -rf "$tree.partial"
	mkdir -p "$root/bin"
	unshare --mount mmdebstrap --quiet --variant=essential --include=wine,wine64 --dpkgopt=force-unsafe-io \
		trixie "$tree.partial" ${mirror:+"deb $mirror trixie main"}

	# Keeps the pattern ./... out of the tree.
	echo 'module wine' >"$tree.partial/go.mod"
	mv "$tree.partial" "$tree"
}

# The empty environment drops Linux paths such as WRIT_BIN. It also drops CI, so that
# tests skip when they need git or helm.
run_in_tree() {
	env -i WRIT_SUITES=quick,slow HOME=/root LC_ALL=C.UTF-8 WINEDEBUG=-all WINEDLLOVERRIDES='mscoree=;mshtml=' \
		unshare --root="$tree" --wd="$PWD" "$@"
}

share_directory() {
	mkdir -p "$tree$1"
	mount --bind "$1" "$tree$1"
}

# Runs in new namespaces: the mounts and Wine's processes end with it.
run_tests() {
	ip link set lo up
	mount -t proc proc "$tree/proc"
	share_directory "$root"
	share_directory "$GOTMPDIR"

	mkdir -p "$tree/root/.wine"
	run_in_tree /usr/bin/wineserver --persistent
	trap 'run_in_tree /usr/bin/wineserver --kill' EXIT
	run_in_tree /usr/lib/wine/wine64 wineboot >"$tree/wineboot.log" 2>&1

	go test -vet=off -timeout 40m -exec "'$script' --exec" "$@"
}

case ${1:-} in
--exec)
	shift
	run_in_tree /usr/lib/wine/wine64 "$@"
	;;
--isolated)
	shift
	run_tests "$@"
	;;
*)
	if [ "$(id -u)" != 0 ]; then
		echo "$0: run as root" >&2
		exit 1
	fi

	cd "$root"
	[ -d "$tree" ] || build_tree

	# shellcheck disable=SC2046 # one package per word
	[ $# -gt 0 ] || set -- $(cat .ci/client-packages.txt)

	GOTMPDIR=$(mktemp -d)
	trap 'rm -rf "$GOTMPDIR"' EXIT
	export GOTMPDIR GOOS=windows

	# Downloads the modules while there is a network.
	go list -e -deps -test ./... >/dev/null

	# Runs share one Wine prefix, so they take turns.
	flock "$tree" unshare --net --pid --kill-child --mount-proc "$script" --isolated "$@"
	;;
esac
