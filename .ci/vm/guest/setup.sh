# Sets up one machine with the manual's commands, and starts the pods.
expectOutput cgroup2fs stat -f -c %T /sys/fs/cgroup
install /share/writ /share/kubectl /usr/local/bin

runManual 'writ systemd server'
retry expectOutput '*writ token create*' journalctl -u writ-server
lines=$(runManual 'writ token create --kubeconfig' 2>&1) || true
expect 'the lines for an agent' "$lines" '*systemctl enable*'
sed -n 's/^  //p' <<<"$lines" | sh -e

writ image load /share/busybox.tar
kubectl create --validate=false -f pods.yaml
awaitPods 0
