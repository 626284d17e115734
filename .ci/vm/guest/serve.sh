# Runs at each boot: creates the network, then runs the steps that the host names on a serial port.
set -eu

# The namespace "outside" is the second machine.
ip -batch - <<END
netns add outside
link add eth0 type veth peer name eth0 netns outside
address add 192.0.2.1/24 dev eth0
link set eth0 up
route add default via 192.0.2.2
END
ip -netns outside -batch - <<END
link set lo up
address add 192.0.2.2/24 dev eth0
link set eth0 up
END
systemd-notify --ready

exec </dev/ttyS1
stty -echo
echo yes >/share/booted

while read -r step; do
	(
		status=0
		bash -c 'source /share/guest/lib.sh; source "$0"' "/share/guest/$step.sh" </dev/null &>"/share/$step.log" || status=$?
		echo $status >"/share/$step.status"
	) &
done
