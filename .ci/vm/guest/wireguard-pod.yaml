# A pod on NODE that serves 450 KB of markers.
apiVersion: v1
kind: Pod
metadata: {name: NODE, labels: {app: NODE}}
spec:
  nodeName: NODE
  containers:
  - name: main
    image: busybox:1
    command: [sh, -ec, 'seq 20000 | sed s/^/plaintext-marker-/ >/data/large; exec httpd -f -p 8080 -h /data']
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, emptyDir: {}}]
---
