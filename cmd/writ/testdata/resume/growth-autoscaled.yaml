apiVersion: apps/v1
kind: StatefulSet
metadata: {name: autoscaled}
spec:
  replicas: 1
  serviceName: autoscaled
  selector: {matchLabels: {app: autoscaled}}
  template:
    metadata: {labels: {app: autoscaled}}
    spec:
      schedulerName: none
      containers: [{name: main, image: "db:1", readinessProbe: {tcpSocket: {port: 80}}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: $VGi}}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: autoscaled, annotations: {writ.dev/wait: "false"}}
spec: {maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: autoscaled}}
