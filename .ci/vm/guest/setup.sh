# Sets up one machine with the manual's commands, and starts the pods.
expectOutput cgroup2fs stat -f -c %T /sys/fs/cgroup
install /share/writ /share/kubectl /usr/local/bin

runManual 'writ systemd server'
retry expectOutput '*writ token create*' journalctl -u writ-server
runManual 'writ token create --kubeconfig' 2>&1 | tee -a /dev/stderr | sed -n 's/^  //p' | sh -e

writ image load /share/busybox.tar
kubectl create --validate=false -f pods.yaml
awaitPods 0
