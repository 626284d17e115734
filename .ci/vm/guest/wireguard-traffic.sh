# Large transfers work, and only WireGuard's packets pass between the machines.
source wireguard-lib.sh

expectOutput 1370 kubectl exec one -- cat /sys/class/net/eth0/mtu
expectOutput 1230 kubectl exec two -- cat /sys/class/net/eth0/mtu

startCapture public eth0
startCapture inner wg0
expectPodsTalk
# This client is on machine one, so only the Ingress's connection to the pod crosses the link.
retry expectDownload timeout 20 busybox wget -q -O - http://192.0.2.1/large
stopCaptures

expect 'packets of WireGuard' $(($(countPackets public 'udp port 51820') > 100)) 1
# The leader tests the published Ingress port of machine two as a client would, and may do so now.
listPackets public 'not udp port 51820'
expect 'other packets' "$(countPackets public 'not udp port 51820 and not (tcp and dst host 198.51.100.2)')" 0
expect 'the marker on the public link' "$(findMarker public)" absent
expect 'the marker inside WireGuard' "$(findMarker inner)" found

# Clients use the public address. The same capture sees their traffic.
startCapture control eth0
expectDownload runOutside timeout 20 busybox wget -q -O - http://192.0.2.1/large
stopCaptures
expect "the marker in a client's traffic" "$(findMarker control)" found

for address in 192.0.2.1:30080 192.0.2.2:80 192.0.2.2:8080; do
	retry expectDownload runOutside timeout 20 busybox wget -q -O - http://$address/large
done
busybox wget -q -O - http://192.0.2.1:10256/healthz
for object in ingress/two service/two; do
	retry expectOutput '@(192.0.2.1 198.51.100.2|198.51.100.2 192.0.2.1)' \
		kubectl get $object -o 'jsonpath={.status.loadBalancer.ingress[*].ip}'
done

source firewall-lib.sh
expectOutput closed probePort 6443

runOutside busybox httpd -p 192.0.2.2:9000 -h /root/www
retry expectDownload fetchInPod one http://192.0.2.2:9000/large

# Nothing forwards the NAT address of machine two, so the leader cannot reach its Ingress port.
retry expectOutput '*node two: it does not serve Ingresses*198.51.100.2*' sh -c 'writ status 2>&1; true'
kubectl annotate node two writ.dev/skip-port-requests=true
retry expectHealthy
