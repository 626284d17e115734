# Controls the guest. $disk is the directory of disk.sh, and $work that of this run.
# The guest mounts $work/share at /share.

# The guest times its own waits. This limit, in the host's seconds, catches one that hangs.
step_timeout=1200

# startGuest boots from a temporary overlay of the disk, and sets $guest to the process ID.
startGuest() {
	mkfifo "$work"/{steps,monitor}.{in,out}

	local options=(
		root=/dev/vda rw console=ttyS0 loglevel=4 modules_load=9pnet_virtio,virtio_rng
		# These only save time. Code at fixed addresses is translated once.
		mitigations=off nokaslr norandmaps init_on_alloc=0 tsc=reliable cryptomgr.notests
		systemd.mask=systemd-udev-trigger.service
	)

	# With -icount the guest's clock follows its instructions, so a busy host causes no timeouts in it.
	TMPDIR=$work timeout --foreground 2h unshare --net qemu-system-x86_64 \
		-nodefaults -nic none -display none -accel tcg -icount shift=0 -rtc clock=vm -cpu Nehalem -m 2048 \
		-kernel "$disk/vmlinuz" -initrd "$disk/initrd.img" -append "${options[*]}" \
		-drive "file=$disk/disk.img,format=raw,if=virtio,snapshot=on" -device virtio-rng-pci \
		-virtfs "local,path=$work/share,mount_tag=share,security_model=none" \
		-serial "file:$work/console.log" -serial "pipe:$work/steps" -monitor "pipe:$work/monitor" &
	guest=$!
}

# awaitFile waits until the guest has written a file in the shared directory.
awaitFile() {
	local deadline=$((SECONDS + step_timeout))
	until [ -s "$work/share/$1" ]; do
		if ! kill -0 "$guest" 2>/dev/null; then
			echo "QEMU ended before the guest wrote /share/$1"
			return 1
		fi
		if ((SECONDS > deadline)); then
			echo "the guest did not write /share/$1 in $step_timeout seconds"
			return 1
		fi
		sleep 0.5
	done
}

# sendLine PIPE TEXT also opens the pipe for reading, so that it does not block if QEMU has ended.
sendLine() {
	echo "$2" 1<>"$work/$1.in"
}

# runInGuest runs guest/STEP.sh, and prints its output if it fails.
runInGuest() {
	rm -f "$work/share/$1.status"
	sendLine steps "$1"
	if awaitFile "$1.status" && [ "$(<"$work/share/$1.status")" = 0 ]; then
		return
	fi

	cat "$work/share/$1.log"
	return 1
}

rebootGuest() {
	rm "$work/share/booted"
	sendLine steps reboot
	awaitFile booted
}

resetGuest() {
	rm "$work/share/booted"
	sendLine monitor system_reset
	awaitFile booted
}
