{apiVersion: v1, kind: ConfigMap, metadata: {name: renamed-$V}, data: {A: b}}
---
{apiVersion: v1, kind: Service, metadata: {name: renamed}, spec: {selector: {app: renamed-$V}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: renamed-$V}
spec:
  selector: {matchLabels: {app: renamed-$V}}
  template:
    metadata: {labels: {app: renamed-$V}}
    spec:
      schedulerName: none
      containers:
      - {name: main, image: "web:$V", envFrom: [{configMapRef: {name: renamed-$V}}], readinessProbe: {tcpSocket: {port: 80}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: reselected-$V}, data: {A: b}}
---
{apiVersion: v1, kind: Service, metadata: {name: reselected}, spec: {selector: {app: reselected-$V}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: reselected}
spec:
  selector: {matchLabels: {app: reselected-$V}}
  template:
    metadata: {labels: {app: reselected-$V}}
    spec:
      schedulerName: none
      containers:
      - {name: main, image: "web:$V", envFrom: [{configMapRef: {name: reselected-$V}}], readinessProbe: {tcpSocket: {port: 80}}}
