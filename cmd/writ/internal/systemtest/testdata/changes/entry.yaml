# The way to the first app for the client and for another release. No edit changes its selector.
apiVersion: v1
kind: Service
metadata: {name: entry}
spec: {selector: {id: app-$FIRST_ID}, ports: [{name: http, port: 80, targetPort: $FIRST_PORT}]}
---
apiVersion: writ.dev/v1alpha1
kind: Offer
metadata: {name: entry}
spec: {backend: {workload: {kind: Deployment, name: $FIRST_NAME}}}
