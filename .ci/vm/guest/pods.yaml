# The client depends on the store. Both record on one volume how they stop.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 16Mi}}
---
apiVersion: v1
kind: Service
metadata: {name: store}
spec:
  type: NodePort
  selector: {app: store}
  ports: [{port: 8080, nodePort: 30080}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: store}
spec:
  defaultBackend: {service: {name: store, port: {number: 8080}}}
---
apiVersion: v1
kind: Pod
metadata: {name: store, labels: {app: store}}
spec:
  containers:
  - name: main
    image: busybox:1
    command: [sh, -ec]
    args:
    - |
      save() {
        echo store-term >>/data/events
        sleep 2
        echo the store is saving
        echo store-saved >>/data/events
        exit 0
      }
      trap save TERM
      echo store >/data/name
      touch /data/events
      httpd -f -p 8080 -h /data &
      wait
    lifecycle:
      preStop: {exec: {command: [sh, -c, echo store-hook >>/data/events]}}
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  containers:
  - name: main
    image: busybox:1
    command: [sh, -ec]
    args:
    - |
      finish() {
        sleep 3
        echo "client-reached-$(wget -q -O - http://store:8080/name)" >>/data/events
        exit 0
      }
      trap finish TERM
      sleep 1d &
      wait
    # With no_new_privs, the kernel has other rules for entering an AppArmor profile.
    securityContext: {allowPrivilegeEscalation: false}
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: client-store}
spec:
  consumer: {kind: Pod, name: client}
  target: {service: {name: store}}
---
# As process 1, sleep ignores SIGTERM.
apiVersion: v1
kind: Pod
metadata: {name: stubborn}
spec:
  terminationGracePeriodSeconds: 5
  containers:
  - name: main
    image: busybox:1
    command: [sleep, 1d]
    resources: {limits: {cpu: 500m, memory: 64Mi}}
