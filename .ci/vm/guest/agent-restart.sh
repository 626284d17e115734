# A restart of the agent is not a shutdown.
before=$(listContainers containerID)
systemctl restart writ-agent
expectOutput store fetch http://192.0.2.1:30080/name

retry expectOutput store kubectl exec client -- wget -q -O - http://store:8080/name
expectOutput '' fetch http://192.0.2.1:30080/events
expectOutput "$before" listContainers containerID
awaitPods 0
