# The client for a cluster without an ingress controller. Its Service selects the first app by
# a label that no edit changes.
apiVersion: v1
kind: Service
metadata: {name: entry}
spec: {selector: {id: app-$FIRST_ID}, ports: [{name: http, port: 80, targetPort: $FIRST_PORT}]}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: entry}
spec: {consumer: {kind: Deployment, name: client}, target: {service: {name: entry}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: client}
spec:
  selector: {matchLabels: {app: client}}
  template:
    metadata: {labels: {app: client}}
    spec:
      containers: [{name: main, image: "trafficpod:1", args: [client, $NAMESPACE, "http://entry", ""]}]
