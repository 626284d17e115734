# Prints the state after a failure.
set +e
journalctl >/share/journal.log
grep -E 'writ|apparmor="DENIED"|oom' /share/journal.log | grep -v 'containerd\[\|\.mount:' | tail -n 60
timeout 20 kubectl get nodes,pods -o wide
timeout 20 kubectl get events --field-selector type=Warning
timeout 20 writ status
exit 0
