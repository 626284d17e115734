# Pods have their limits and the default AppArmor profile, and Writ's services outlive them.
expectOutput $'1048576\n1048576\n67108864\n50000 100000\n-997' kubectl exec stubborn -- sh -c \
	'ulimit -Sn; ulimit -Hn; cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/cpu.max /proc/1/oom_score_adj'

# The profile covers the first process and an exec, and lets processes signal each other.
for pod in store client; do
	expectOutput $'writ-default (enforce)\nwrit-default (enforce)\n143' kubectl exec $pod -- sh -c \
		'cat /proc/1/attr/current /proc/self/attr/current; kill -CONT 1; sleep 20 & kill $!; wait $! 2>/dev/null; echo $?'
done

for unit in writ-server writ-agent; do
	pid=$(systemctl show --value -p MainPID $unit)
	expect "the OOM score of $unit" "$(</proc/$pid/oom_score_adj)" -999
done

kubectl create --validate=false -f - <<END
apiVersion: v1
kind: Pod
metadata: {name: greedy}
spec:
  restartPolicy: Never
  containers:
  - name: main
    image: busybox:1
    command: [dd, if=/dev/zero, of=/dev/null, bs=64M, count=1]
    resources: {limits: {memory: 32Mi}}
END
retry expectOutput OOMKilled kubectl get pod greedy -o 'jsonpath={.status.containerStatuses[0].state.terminated.reason}'
kubectl delete pod greedy
