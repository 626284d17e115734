apiVersion: v1
kind: Service
metadata: {name: one}
spec:
  selector: {app: one}
  ports: [{port: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: two}
spec:
  type: LoadBalancer
  selector: {app: two}
  ports: [{port: 8080, nodePort: 30080}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: two}
spec:
  defaultBackend: {service: {name: two, port: {number: 8080}}}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: one-two}
spec:
  consumer: {kind: Pod, name: one}
  target: {service: {name: two}}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: two-one}
spec:
  consumer: {kind: Pod, name: two}
  target: {service: {name: one}}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: one-outside}
spec:
  consumer: {kind: Pod, name: one}
  target: {external: {cidr: 192.0.2.2/32, ports: [9000]}}
