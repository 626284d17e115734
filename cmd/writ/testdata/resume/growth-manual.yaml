apiVersion: apps/v1
kind: StatefulSet
metadata: {name: manual}
spec:
  serviceName: manual
  selector: {matchLabels: {app: manual}}
  template:
    metadata: {labels: {app: manual}}
    spec:
      schedulerName: none
      containers: [{name: main, image: "db:1", readinessProbe: {tcpSocket: {port: 80}}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: $VGi}}}
