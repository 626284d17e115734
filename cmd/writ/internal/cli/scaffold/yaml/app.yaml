# One application: pods that run an image, and a Service in front of them.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 1
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: web
        image: writ.local/hello:1 # a placeholder that only writ up provides
        ports:
        - {name: http, containerPort: 8080}
        readinessProbe:
          httpGet: {path: /healthz, port: http}
        lifecycle:
          preStop: {sleep: {seconds: 5}} # serve until no new requests arrive
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  type: NodePort
  selector: {app: web}
  ports:
  - {name: http, port: 8080, targetPort: http}
# Declare what web connects to; all other connections are denied.
# ---
# apiVersion: writ.dev/v1alpha1
# kind: Dependency
# metadata: {name: web-store}
# spec:
#   consumer: {kind: Deployment, name: web}
#   target: {service: {name: store, ports: ["6379"]}}
