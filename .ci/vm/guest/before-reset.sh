# SIGUSR1 stands in for a second reboot, so that the reset causes the third restart.
systemctl kill --kill-whom=main --signal=USR1 writ-agent
awaitPods 2

kubectl exec store -- sh -c 'echo kept | dd of=/data/synced conv=fsync'
kubectl create configmap acknowledged
