# Pod traffic stops without WireGuard, and resumes with it.
source wireguard-lib.sh
containers=$(kubectl get pods -o 'jsonpath={..containerID}')
services=$(systemctl show -p MainPID writ-server writ-agent writ-two)

# A link that is down keeps its address, so only the agent's filter keeps the tunnel off the default route.
startCapture down eth0
ip link set wg0 down
expectOutput '*dev eth0*' ip route get 10.8.0.2 from 10.8.0.1
expectOutput '' sh -c 'timeout 3 busybox wget -q -O - http://192.0.2.1:30080/large 2>/dev/null; true'
stopCaptures
expect 'tunnel packets on the public link' "$(countPackets down 'udp port 8473')" 0

systemctl restart wg-quick@wg0
expectPodsTalk
expectOutput "$services" systemctl show -p MainPID writ-server writ-agent writ-two

# All three services start before WireGuard. Machine two has a default route, and no --address.
systemctl stop writ-two
runOnTwo wg-quick down wg0
runOutside ip route add default via 192.0.2.1
wg-quick down wg0
systemctl restart writ-server writ-agent
startTwo --publish-address 198.51.100.2
retry expectOutput '*--address 10.8.0.1 is not a unicast address*' journalctl -u writ-agent
retry expectOutput '*from 192.0.2.2 instead of 10.8.0.2*' journalctl -u writ-two

wg-quick up wg0
runOnTwo wg-quick up wg0
expectPodsTalk
retry expectOutput '10.8.0.1 192.0.2.1 10.8.0.2 198.51.100.2' listAddresses
expectOutput "$containers" kubectl get pods -o 'jsonpath={..containerID}'
retry expectHealthy
