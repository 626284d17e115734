# With only the API's port open the cluster is not healthy, and after the manual's commands it is.
source firewall-lib.sh

ufw --force enable
# This rule is temporary, so that the manual has to open the port too.
iptables -I INPUT -p tcp --dport 6443 -j ACCEPT
expectTunnelDown

runManual 'ufw allow'
iptables -D INPUT -p tcp --dport 6443 -j ACCEPT
expectPortsOpen
ufw disable
