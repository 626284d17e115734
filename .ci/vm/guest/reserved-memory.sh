# A quarter of this small machine is reserved. A pod that wants all memory harms only itself.
sizes=$(kubectl get node one -o 'jsonpath={.status.capacity.memory} {.status.allocatable.memory}')
capacity=$(numfmt --from=auto "${sizes% *}")
allocatable=$(numfmt --from=auto "${sizes#* }")
expect 'the reserved MiB' $(((capacity - allocatable) >> 20)) $((capacity / 4 >> 20))
expect 'the limit of all pods' "$(cat /sys/fs/cgroup/writ/*/memory.max)" $((allocatable + (100 << 20)))

services=$(systemctl show -p MainPID writ-server writ-agent containerd)
containers=$(listContainers containerID)
kubectl run hog --image=busybox:1 --restart=Never --overrides='{"spec": {"nodeName": "one"}}' -- \
	dd if=/dev/zero of=/dev/null bs=$((allocatable + (150 << 20)))
retry expectOutput '*@(OOMKilled|Evicted)*' kubectl get pod hog
kubectl delete pod hog

expectOutput "$services" systemctl show -p MainPID writ-server writ-agent containerd
expectOutput "$containers" listContainers containerID
expectOutput 'true true true' listContainers ready
