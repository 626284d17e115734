{apiVersion: v1, kind: Service, metadata: {name: server-$V}, spec: {selector: {app: server-$V}, ports: [{port: 80}]}}
---
# Only the Service is renamed.
{apiVersion: v1, kind: Service, metadata: {name: cache-$V}, spec: {selector: {app: cache}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: server-$V}
spec:
  selector: {matchLabels: {app: server-$V}}
  template:
    metadata: {labels: {app: server-$V}}
    spec:
      schedulerName: none
      containers: [{name: main, image: "server:$V", ports: [{containerPort: 80}], readinessProbe: {tcpSocket: {port: 80}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cache}
spec:
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      schedulerName: none
      containers: [{name: main, image: "cache:1", ports: [{containerPort: 80}], readinessProbe: {tcpSocket: {port: 80}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: client}
spec:
  selector: {matchLabels: {app: client}}
  template:
    metadata: {labels: {app: client}}
    spec:
      schedulerName: none
      containers: [{name: main, image: "client:$V", ports: [{containerPort: 80}], readinessProbe: {tcpSocket: {port: 80}}}]
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: server, annotations: {writ.dev/wait: "false"}} # the lab's pods have no addresses
spec: {consumer: {kind: Deployment, name: client}, target: {service: {name: server-$V}}}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: cache, annotations: {writ.dev/wait: "false"}} # the lab's pods have no addresses
spec: {consumer: {kind: Deployment, name: client}, target: {service: {name: cache-$V}}}
---
{apiVersion: v1, kind: Service, metadata: {name: queue-$V}, spec: {selector: {app: cache}, ports: [{port: 80}]}}
---
# This one is renamed with its Service.
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: queue-$V, annotations: {writ.dev/wait: "false"}}
spec: {consumer: {kind: Deployment, name: client}, target: {service: {name: queue-$V}}}
---
{apiVersion: v1, kind: Service, metadata: {name: store}, spec: {selector: {app: cache}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker-$V}
spec:
  selector: {matchLabels: {app: worker}}
  template:
    metadata: {labels: {app: worker}}
    spec:
      schedulerName: none
      containers: [{name: main, image: "client:$V", readinessProbe: {tcpSocket: {port: 80}}}]
---
# This one passes to a renamed consumer.
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: store, annotations: {writ.dev/wait: "false"}}
spec: {consumer: {kind: Deployment, name: worker-$V}, target: {service: {name: store}}}
