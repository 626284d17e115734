# Joins the namespace "outside" as a node. Its node port leads through the tunnel to the store.
join=$(runManual 'writ token create --kubeconfig')
systemd-run --unit=writ-two --uid=root --property=NetworkNamespacePath=/run/netns/outside --property=PrivateMounts=no \
	$join --name two --dir /var/lib/writ-two --cgroup-parent /writ-two
retry expectOutput store fetch http://192.0.2.2:30080/name
