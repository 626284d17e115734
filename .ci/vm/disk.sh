#!/usr/bin/env bash
# Builds a Debian guest: disk.img, vmlinuz and initrd.img.
#
#	.ci/vm/disk.sh DIRECTORY
#
# The disk holds nothing of Writ or of the suite. At boot it runs guest/serve.sh from the shared directory.
set -euo pipefail
umask 022
command -v mmdebstrap >/dev/null || { echo "install mmdebstrap with 'apt-get install mmdebstrap'" >&2; exit 1; }

mkdir -p "$1"
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
root=$work/root

packages=(
	linux-image-amd64 initramfs-tools zstd systemd-sysv udev dbus apparmor
	containerd runc ufw firewalld iproute2 procps busybox
	wireguard-tools tcpdump
)
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)

# A full initrd is slow to build, and to unpack under emulation.
early=$work/early/usr/share/initramfs-tools
mkdir -p "$early/modules.d" "$work/early/etc/initramfs-tools/conf.d"
printf '%s\n' virtio_pci virtio_blk crc32c_generic ext4 >"$early/modules.d/guest"
printf '%s\n' MODULES=list RESUME=none COMPRESSLEVEL=1 >"$work/early/etc/initramfs-tools/conf.d/guest"

timeout 20m unshare --mount mmdebstrap --quiet --mode=root --variant=essential --include="${packages[*]}" \
	--dpkgopt=force-unsafe-io --setup-hook="sync-in $work/early /" trixie "$root" "deb $mirror trixie main"

echo one >"$root/etc/hostname"
echo '127.0.0.1 localhost one' >"$root/etc/hosts"
echo 'nameserver 192.0.2.2' >"$root/etc/resolv.conf"
mkdir -p "$root/share" "$root/var/log/journal"
echo 'share /share 9p trans=virtio,msize=512000 0 0' >"$root/etc/fstab"

cat >"$root/etc/systemd/system/suite.service" <<'END'
[Unit]
RequiresMountsFor=/share
Before=network.target network-online.target

[Service]
Type=notify
NotifyAccess=all
User=root
ExecStart=/bin/bash /share/guest/serve.sh
StandardOutput=journal+console

[Install]
WantedBy=multi-user.target
END

chroot "$root" systemctl --quiet enable suite
chroot "$root" systemctl --quiet disable firewalld
chroot "$root" systemctl --quiet mask getty.target timers.target ldconfig.service systemd-firstboot.service

cp -L "$root/vmlinuz" "$root/initrd.img" "$1"
mke2fs -q -F -t ext4 -d "$root" "$1/disk.partial" 8G
mv "$1/disk.partial" "$1/disk.img"
