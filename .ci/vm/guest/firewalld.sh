# The same as ufw.sh. The first rule lasts until the manual reloads the firewall.
source firewall-lib.sh

systemctl start firewalld
firewall-cmd --add-port=6443/tcp
expectTunnelDown

runManual firewall-cmd
expectPortsOpen
