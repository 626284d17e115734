# probePort says whether the first machine's firewall passes a TCP connection from outside.
probePort() {
	local output
	if output=$(runOutside timeout 2 bash -c ": </dev/tcp/192.0.2.1/$1" 2>&1) || [[ $output = *refused* ]]; then
		echo open
	else
		echo closed
	fi
}

expectTunnelDown() {
	expectOutput closed probePort 30080
	retry expectOutput '*TunnelDown*node one and node two*port 8473*docs/servers.md*' writ status -o json
}

# expectPortsOpen checks the manual's table of ports.
expectPortsOpen() {
	for port in 22 6443 10250 8473 10256 80 443 30000 32767; do
		expectOutput open probePort $port
	done
	for address in 192.0.2.1:80 192.0.2.1:30080 192.0.2.2:30080; do
		retry expectOutput store fetch http://$address/name
	done
	retry expectHealthy

	# Connections to these ports now come from another network.
	runOutside ip address replace 198.51.100.2/32 dev lo
	runOutside ip route replace 192.0.2.1 dev eth0 src 198.51.100.2 table 100
	for check in 80:open 10250:closed; do
		runOutside ip rule add ipproto tcp dport "${check%:*}" table 100
		expectOutput "${check#*:}" probePort "${check%:*}"
		runOutside ip rule delete table 100
	done
}
