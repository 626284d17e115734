# A node on its public address is reported, and is sent no pod traffic.
source wireguard-lib.sh

systemctl stop writ-two
startCapture mistake eth0
startTwo --address 192.0.2.2
retry expectOutput '*TunnelDown*10.8.0.1 is a WireGuard address*192.0.2.2 does not use WireGuard*' writ status -o json
stopCaptures
expect 'tunnel packets to the public address' "$(countPackets mistake 'udp port 8473 and dst host 192.0.2.2')" 0
