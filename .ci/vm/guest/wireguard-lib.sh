# What the WireGuard steps share. The machines have the addresses of docs/wireguard.md.
marker=plaintext-marker

runRecipe() {
	runManual "$1" wireguard.md
}

# runOnTwo runs a function on the second machine, which has its own /etc/wireguard.
runOnTwo() {
	runOutside unshare --mount bash -c \
		'source lib.sh; source wireguard-lib.sh; mount --bind /etc/wireguard-two /etc/wireguard; "$@"' runOnTwo "$@"
}

# startTwo runs the line that 'writ token create' printed, with further flags.
startTwo() {
	systemd-run --unit=writ-two --uid=root --property=NetworkNamespacePath=/run/netns/outside --property=PrivateMounts=no \
		--property=KillMode=process $(</root/join) --name two --dir /var/lib/writ-two --cgroup-parent /writ-two "$@"
}

# startCapture NAME INTERFACE writes /root/NAME.pcap. Machine two has no firewall, and captures for both.
startCapture() {
	rm -f "/root/$1.log"
	nsenter --net=/run/netns/outside tcpdump -i "$2" -n -U --immediate-mode -s 1600 -B 16384 -w - ip >"/root/$1.pcap" 2>"/root/$1.log" &
	captures+=($!)
	retry grep listening "/root/$1.log"
}

stopCaptures() {
	sleep 2
	kill "${captures[@]}"
	wait "${captures[@]}"
	captures=()
}

# listPackets NAME FILTER prints the first packets that match.
listPackets() {
	tcpdump -n -r - -c 20 "$2" <"/root/$1.pcap" 2>/dev/null
}

# countPackets NAME FILTER
countPackets() {
	tcpdump -n -r - --count "$2" <"/root/$1.pcap" 2>/dev/null | cut -d ' ' -f 1
}

# findMarker NAME says whether a capture has the marker.
findMarker() {
	if grep -qaF $marker "/root/$1.pcap"; then
		echo found
	else
		echo absent
	fi
}

# expectDownload COMMAND... compares what a command prints with the file that the pods serve.
expectDownload() {
	expect "$*" "$("$@" | md5sum)" "$(md5sum </root/www/large)"
}

# fetchInPod POD URL
fetchInPod() {
	kubectl exec "$1" -- timeout 20 wget -q -O - "$2"
}

expectPodsTalk() {
	retry expectDownload fetchInPod one http://two:8080/large
	retry expectDownload fetchInPod two http://one:8080/large
}

listAddresses() {
	kubectl get nodes -o 'jsonpath={.items[*].status.addresses[?(@.type!="Hostname")].address}'
}
