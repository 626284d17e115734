#!/usr/bin/env bash
# Packs this machine's BusyBox and its shared libraries as the file system of an image.
#
#	.ci/kube/busybox.sh ARCHIVE
set -euo pipefail
umask 022
busybox=$(command -v busybox) || { echo "install BusyBox with 'apt-get install busybox'" >&2; exit 1; }
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
mkdir "$root"/{bin,etc}
mkdir -m 1777 "$root/tmp"
for applet in $("$busybox" --list); do
	ln -s busybox "$root/bin/$applet"
done
cp --remove-destination "$busybox" "$root/bin/busybox"
for library in $(ldd "$busybox" | grep -o '/[^ ]*'); do
	install -D "$library" "$root$library"
done
echo 'root:x:0:0::/:/bin/sh' >"$root/etc/passwd"
tar -c --owner=0 --group=0 -f "$1" -C "$root" .
