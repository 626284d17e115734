#!/usr/bin/env bash
# Tests Writ in a Debian guest with systemd, cgroup v2 and AppArmor.
#
#	.ci/vm/run.sh DISK_DIRECTORY WRIT KUBECTL SUITE
#
# The steps are scripts in guest/. The logs stay in DISK_DIRECTORY/run/SUITE.
set -euo pipefail
command -v qemu-system-x86_64 >/dev/null || { echo "install QEMU with 'apt-get install qemu-system-x86'" >&2; exit 1; }

here=$(dirname "$(realpath "$0")")
disk=$(realpath "$1")
work=$disk/run/$4
source "$here/machine.sh"

# Each step builds on the ones before it.
case $4 in
machine)
	steps=(
		boot setup agent-restart limits
		reboot after-reboot
		clock
		before-reset reset after-reset
		second-node ufw firewalld
		reserved-memory
	)
	;;
wireguard)
	steps=(boot wireguard-setup wireguard-traffic wireguard-restart wireguard-mistake)
	;;
*)
	echo "unknown suite '$4'; use machine or wireguard" >&2
	exit 2
	;;
esac

# packImage writes BusyBox in the format of 'docker save'.
packImage() {
	mkdir "$work/image"
	"$here/../kube/busybox.sh" "$work/image/layer.tar"

	local digest
	digest=$(sha256sum "$work/image/layer.tar" | cut -d ' ' -f 1)
	printf '{"os":"linux","architecture":"amd64","rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' "$digest" >"$work/image/config.json"
	echo '[{"Config":"config.json","RepoTags":["busybox:1"],"Layers":["layer.tar"]}]' >"$work/image/manifest.json"
	tar -c -f "$1" -C "$work/image" manifest.json config.json layer.tar
}

runStep() {
	case $1 in
	boot) awaitFile booted ;;
	reboot) rebootGuest ;;
	reset) resetGuest ;;
	*) runInGuest "$1" ;;
	esac
}

reportFailure() {
	if [ -s "$work/share/booted" ] && step_timeout=300 runInGuest diagnose; then
		cat "$work/share/diagnose.log"
	else
		tail -n 60 "$work/console.log"
	fi
	echo "FAIL $1: see $work/console.log, and the journal and each step's log in $work/share"
}

rm -rf "$work"
mkdir -p "$work/share"
cp -r "$here/guest" "$here"/../../docs/{servers,wireguard}.md "$work/share"
cp "$2" "$work/share/writ"
cp "$3" "$work/share/kubectl"
packImage "$work/share/busybox.tar"

startGuest
trap 'kill "$guest" 2>/dev/null; wait' EXIT

for step in "${steps[@]}"; do
	start=$SECONDS
	if ! runStep "$step"; then
		reportFailure "$step"
		exit 1
	fi
	echo "ok   $step ($((SECONDS - start)) s)"
done
echo "passed in $SECONDS s"
