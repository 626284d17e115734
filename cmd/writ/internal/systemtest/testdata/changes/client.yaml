# The client for a cluster without an ingress controller.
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
