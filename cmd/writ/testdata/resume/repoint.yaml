{apiVersion: v1, kind: Service, metadata: {name: relabeled}, spec: {selector: {version: v$V}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: relabeled}
spec:
  selector: {matchLabels: {app: relabeled}}
  template:
    metadata: {labels: {app: relabeled, version: v$V}}
    spec:
      schedulerName: none
      containers:
      - {name: main, image: "web:$V", ports: [{containerPort: 80}], readinessProbe: {tcpSocket: {port: 80}}}
---
{apiVersion: v1, kind: Service, metadata: {name: pool}, spec: {selector: {app: pool-$V}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: pool-1}
spec:
  selector: {matchLabels: {app: pool-1}}
  template:
    metadata: {labels: {app: pool-1}}
    spec:
      schedulerName: none
      containers:
      - {name: main, image: "web:1", ports: [{containerPort: 80}], readinessProbe: {tcpSocket: {port: 80}}}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: relabeled, annotations: {writ.dev/wait: "false"}} # the pods get no addresses
spec: {consumer: {kind: Deployment, name: pool-1}, target: {service: {name: relabeled}}}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: pool, annotations: {writ.dev/wait: "false"}}
spec: {consumer: {kind: Deployment, name: relabeled}, target: {service: {name: pool}}}
# Version 2 adds:
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: pool-2}
spec:
  selector: {matchLabels: {app: pool-2}}
  template:
    metadata: {labels: {app: pool-2}}
    spec:
      schedulerName: none
      containers:
      - {name: main, image: "web:2", ports: [{containerPort: 80}], readinessProbe: {tcpSocket: {port: 80}}}
