# The reboot stopped the pods as a deletion does, the consumer first.
awaitPods 1
expectOutput $'client-reached-store\nstore-hook\nstore-term\nstore-saved' fetch http://192.0.2.1:30080/events
expectOutput 'the store is saving' kubectl logs --previous store
expectOutput 'NodeShutdown NodeShutdown NodeShutdown' listContainers lastState.terminated.reason

# The agent killed the pod that ignores SIGTERM, so systemd had nothing to wait for.
expectOutput '0 0 137' listContainers lastState.terminated.exitCode
began=$(journalctl --boot=-1 -u writ-agent -o short-unix | sed -n 's/\..*all pods for a shutdown.*//p')
killed=$(kubectl get pod stubborn -o 'jsonpath={.status.containerStatuses[0].lastState.terminated.finishedAt}')
seconds=$(($(date --date="$killed" +%s) - began))
expect "a kill after $seconds seconds follows the pod's grace period, not the default" $((seconds >= 5 && seconds < 30)) 1

journal=$(journalctl --boot=-1 -o cat _PID=1)
expect 'the order of units' "$journal" '*writ-agent.service: Deactivated successfully*Stopping containerd*'
expect 'what systemd found left over' "$(grep -E 'timed out|remains running|Failed unmounting' <<<"$journal")" ''

retry expectHealthy
