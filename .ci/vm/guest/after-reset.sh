# Pods, synced data and acknowledged writes are back, and three restarts are no crash loop.
awaitPods 3
expectOutput kept kubectl exec client -- wget -q -O - http://store:8080/synced
kubectl get configmap acknowledged
expectOutput 'ContainerStatusUnknown ContainerStatusUnknown ContainerStatusUnknown' listContainers lastState.terminated.reason

expect "crash loops" "$(writ status 2>&1 | sed -n "/crash loop/p")" ""
retry expectHealthy
