# Version $V of a release. Version 1 has only the documents above the first Job.
apiVersion: v1
kind: ConfigMap
metadata: {name: files-$V}
data: {a: b}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: unused-$V}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  annotations: {writ.dev/canary: "{duration: 1s}"}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      schedulerName: none
      containers:
      - {name: main, image: "web:$V", envFrom: [{configMapRef: {name: files-$V}}], readinessProbe: {tcpSocket: {port: 80}}}
---
kind: Job
apiVersion: batch/v1
metadata:
  name: migrate
  annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: hook-succeeded}
spec:
  backoffLimit: 0
  template: {spec: {schedulerName: none, restartPolicy: Never, containers: [{name: main, image: "migrate:$V"}]}}
---
kind: Job
apiVersion: batch/v1
metadata:
  name: seed
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 0
  template: {spec: {schedulerName: none, restartPolicy: Never, containers: [{name: main, image: "seed:$V"}]}}
---
kind: Job
apiVersion: batch/v1
metadata:
  name: verify
  annotations: {helm.sh/hook: post-upgrade, helm.sh/hook-delete-policy: hook-succeeded}
spec:
  backoffLimit: 0
  template: {spec: {schedulerName: none, restartPolicy: Never, containers: [{name: main, image: "verify:$V"}]}}
