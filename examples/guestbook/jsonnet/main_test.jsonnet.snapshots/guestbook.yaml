apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: api
  name: api
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: intruder
  name: intruder
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: store
  name: store
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: web
  name: web
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: api
  name: api
spec:
  ports:
  - name: http
    port: 8080
    protocol: TCP
    targetPort: http
  selector:
    app.kubernetes.io/name: api
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: store
  name: store
spec:
  ports:
  - name: store
    port: 6379
    protocol: TCP
    targetPort: store
  selector:
    app.kubernetes.io/name: store
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: web
  name: web
spec:
  ports:
  - name: http
    port: 8080
    protocol: TCP
    targetPort: http
  selector:
    app.kubernetes.io/name: web
  type: NodePort
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata:
  labels:
    app.kubernetes.io/name: api
  name: api-store
spec:
  consumer:
    kind: Deployment
    name: api
  target:
    service:
      name: store
      ports:
      - "6379"
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata:
  labels:
    app.kubernetes.io/name: web
  name: web-api
spec:
  consumer:
    kind: Deployment
    name: web
  target:
    service:
      name: api
      ports:
      - "8080"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: api
  name: api
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: api
  template:
    metadata:
      labels:
        app.kubernetes.io/name: api
    spec:
      containers:
      - image: guestbook/api:test
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        name: api
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        readinessProbe:
          httpGet:
            path: /healthz
            port: http
      serviceAccountName: api
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: intruder
  name: intruder
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: intruder
  template:
    metadata:
      labels:
        app.kubernetes.io/name: intruder
    spec:
      containers:
      - image: guestbook/intruder:test
        name: intruder
      serviceAccountName: intruder
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: store
  name: store
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: store
  template:
    metadata:
      labels:
        app.kubernetes.io/name: store
    spec:
      containers:
      - image: guestbook/store:test
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        name: store
        ports:
        - containerPort: 6379
          name: store
          protocol: TCP
        readinessProbe:
          tcpSocket:
            port: store
      serviceAccountName: store
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: web
  name: web
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: web
  template:
    metadata:
      labels:
        app.kubernetes.io/name: web
    spec:
      containers:
      - image: guestbook/web:test
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        name: web
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        readinessProbe:
          httpGet:
            path: /healthz
            port: http
      serviceAccountName: web
