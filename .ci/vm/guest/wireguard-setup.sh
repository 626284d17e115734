# Follows docs/wireguard.md on machine one, and joins the namespace "outside" as machine two.
source wireguard-lib.sh
install /share/writ /share/kubectl /usr/local/bin
mkdir /etc/wireguard-two /root/www

export ADDRESS=10.8.0.2
key_two=$(runOnTwo runRecipe 'wg genkey')
export ADDRESS=10.8.0.1 PUBLIC=192.0.2.1
key_one=$(runRecipe 'wg genkey')
PEER_KEY=$key_two PEER_ADDRESS=10.8.0.2 PEER_PUBLIC=192.0.2.2 runRecipe '[Peer]'
PEER_KEY=$key_one PEER_ADDRESS=10.8.0.1 PEER_PUBLIC=192.0.2.1 runOnTwo runRecipe '[Peer]'
runRecipe 'ufw allow'
runRecipe 'wg-quick@wg0'

# Machine two differs from the recipe: it has a /32 and the smallest usual MTU.
sed -i 's|/24$|/32\nMTU = 1280|' /etc/wireguard-two/wg0.conf
runOnTwo wg-quick up wg0

runManual 'writ systemd server'
retry expectOutput '*writ token create*' journalctl -u writ-server
lines=$(runManual 'writ token create --kubeconfig' 2>&1)
expect 'the lines for an agent' "$lines" '*--join https://10.8.0.1:6443 *'
sed -n 's/^  //p' <<<"$lines" | sh -e
grep '^writ agent' <<<"$lines" >/root/join
expectOutput '*wg-quick@wg0.service*wg-quick@wg0.service*' systemctl show -p After writ-server writ-agent

# It takes its address from the route to the server, and is behind a NAT.
writ image load /share/busybox.tar
startTwo --publish-address 198.51.100.2
retry expectOutput '10.8.0.1 192.0.2.1 10.8.0.2 198.51.100.2' listAddresses

seq -f "$marker-%g" 20000 >/root/www/large
for node in one two; do
	sed "s/NODE/$node/g" wireguard-pod.yaml
done | cat - wireguard-access.yaml | kubectl create --validate=false -f -
retry expectOutput 'true true' kubectl get pods -o 'jsonpath={.items[*].status.containerStatuses[0].ready}'
