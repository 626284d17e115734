# The store that no edit changes. The first app, whose Deployment is $FIRST_APP, writes its rows.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store}
spec:
  serviceName: store
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      containers:
      - name: main
        image: trafficpod:1
        args: [store]
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {tcpSocket: {port: http}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: v1
kind: Service
metadata: {name: store}
spec: {selector: {app: store}, ports: [{name: http, port: 8080, targetPort: http}]}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: rows}
spec: {consumer: {kind: Deployment, name: $FIRST_APP}, target: {service: {name: store}}}
