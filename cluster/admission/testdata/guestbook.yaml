# The classic three tiers, as people write them for kubectl.
apiVersion: v1
kind: Namespace
metadata:
  name: guestbook
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: frontend-config
  namespace: guestbook
data:
  theme: dark
  nginx.conf: |
    worker_processes 1;
---
apiVersion: v1
kind: Secret
metadata:
  name: redis-auth
  namespace: guestbook
type: Opaque
stringData:
  password: hunter2
data:
  token: c2VjcmV0
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: frontend
  namespace: guestbook
automountServiceAccountToken: false
---
apiVersion: v1
kind: Service
metadata:
  name: redis-leader
  namespace: guestbook
  labels: {app: redis, role: leader, tier: backend}
spec:
  ports:
  - port: 6379
    targetPort: 6379
  selector: {app: redis, role: leader, tier: backend}
---
apiVersion: v1
kind: Service
metadata:
  name: redis-peers
  namespace: guestbook
spec:
  clusterIP: None
  ports:
  - {name: redis, port: 6379, targetPort: redis, protocol: TCP}
  - {name: gossip, port: 16379, protocol: UDP}
  selector: {app: redis}
---
apiVersion: v1
kind: Service
metadata:
  name: frontend
  namespace: guestbook
spec:
  type: NodePort
  ports:
  - {name: http, port: 80, targetPort: http, nodePort: 30080, appProtocol: http}
  selector: {app: guestbook, tier: frontend}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis-leader
  namespace: guestbook
  labels: {app: redis}
spec:
  replicas: 1
  selector:
    matchLabels: {app: redis}
  template:
    metadata:
      labels: {app: redis, role: leader, tier: backend}
    spec:
      containers:
      - name: leader
        image: "docker.io/redis:6.0.5"
        resources:
          requests: {cpu: 100m, memory: 100Mi}
        ports:
        - containerPort: 6379
          name: redis
        volumeMounts:
        - {name: data, mountPath: /data}
      volumes:
      - name: data
        emptyDir: {}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: frontend
  namespace: guestbook
  annotations:
    kubectl.kubernetes.io/last-applied-configuration: "{}"
spec:
  replicas: 3
  revisionHistoryLimit: 2
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {app: guestbook, tier: frontend}
    matchExpressions:
    - {key: tier, operator: In, values: [frontend]}
  template:
    metadata:
      creationTimestamp: null
      labels: {app: guestbook, tier: frontend}
    spec:
      serviceAccountName: frontend
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 10
      nodeSelector: {kubernetes.io/os: linux}
      hostNetwork: false
      affinity: {}
      tolerations: []
      securityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, seccompProfile: {type: RuntimeDefault}}
      initContainers:
      - name: wait
        image: busybox:1.36
        command: [sh, -c, "until nc -z redis-leader 6379; do sleep 1; done"]
      containers:
      - name: php-redis
        image: us-docker.pkg.dev/google-samples/containers/gke/gb-frontend:v5
        args: ["--port=80"]
        env:
        - {name: GET_HOSTS_FROM, value: "dns"}
        - name: REDIS_PASSWORD
          valueFrom: {secretKeyRef: {name: redis-auth, key: password}}
        - name: THEME
          valueFrom: {configMapKeyRef: {name: frontend-config, key: theme, optional: true}}
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        - name: TIER
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['tier']"}}
        envFrom:
        - configMapRef: {name: frontend-config}
          prefix: CONF_
        resources:
          requests: {cpu: 100m, memory: 100Mi}
          limits: {cpu: "1", memory: 1Gi}
        ports:
        - {name: http, containerPort: 80}
        readinessProbe:
          httpGet: {path: /healthz, port: http, httpHeaders: [{name: X-Probe, value: "1"}]}
        livenessProbe:
          tcpSocket: {port: 80}
          initialDelaySeconds: 5
        startupProbe:
          exec: {command: ["true"]}
          failureThreshold: 30
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          privileged: false
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: config, mountPath: /etc/nginx, readOnly: true}
        - {name: auth, mountPath: /var/run/auth}
        - {name: tmp, mountPath: /tmp}
      volumes:
      - name: config
        configMap: {name: frontend-config, items: [{key: nginx.conf, path: nginx.conf, mode: 0644}]}
      - name: auth
        secret: {secretName: redis-auth, defaultMode: 0400}
      - name: tmp
        emptyDir: {sizeLimit: 64Mi}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate
  namespace: guestbook
spec:
  backoffLimit: 2
  ttlSecondsAfterFinished: 60
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: migrate
        image: registry.local:5000/team/migrate@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
---
apiVersion: v1
kind: Pod
metadata:
  generateName: shell-
  namespace: guestbook
spec:
  containers:
  - {name: shell, image: busybox, command: [sleep, "3600"], stdin: false, tty: false}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: standalone, namespace: guestbook}
spec:
  replicas: 0
  selector: {matchLabels: {app: standalone}}
  template:
    metadata: {labels: {app: standalone}}
    spec:
      containers: [{name: c, image: "localhost/c:1"}]
---
apiVersion: v1
kind: Endpoints
metadata: {name: legacy, namespace: guestbook}
subsets:
- addresses: [{ip: 10.64.0.5, targetRef: {kind: Pod, name: redis, uid: u}}]
  ports: [{port: 6379}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: redis-leader-abc
  namespace: guestbook
  labels: {kubernetes.io/service-name: redis-leader}
addressType: IPv4
endpoints:
- addresses: [10.64.0.5]
  conditions: {ready: true}
ports:
- {port: 6379}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: leader, namespace: guestbook}
spec: {holderIdentity: a, leaseDurationSeconds: 15, renewTime: "2026-01-31T12:00:00.000000Z"}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: tidy, namespace: guestbook}
spec:
  schedule: "30 4 * * mon-fri"
  timeZone: Europe/Berlin
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 600
  jobTemplate:
    metadata: {labels: {app: tidy}}
    spec:
      backoffLimit: 2
      template:
        metadata: {labels: {app: tidy}}
        spec:
          restartPolicy: OnFailure
          containers: [{name: tidy, image: registry.example/tidy:1}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: shipper, namespace: guestbook}
spec:
  selector: {matchLabels: {app: shipper}}
  updateStrategy: {rollingUpdate: {maxUnavailable: 25%}}
  template:
    metadata: {labels: {app: shipper}}
    spec:
      tolerations: [{operator: Exists}]
      affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [ssd]}]}]}}}
      containers: [{name: shipper, image: registry.example/shipper:1}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: redis, namespace: guestbook}
spec:
  serviceName: redis
  replicas: 3
  selector: {matchLabels: {app: redis}}
  updateStrategy: {rollingUpdate: {partition: 1}}
  template:
    metadata: {labels: {app: redis}}
    spec:
      containers: [{name: redis, image: registry.example/redis:1}]
---
apiVersion: v1
kind: ReplicationController
metadata: {name: old, namespace: guestbook}
spec:
  replicas: 2
  template:
    metadata: {labels: {app: old}}
    spec:
      containers: [{name: old, image: registry.example/old:1}]
---
apiVersion: v1
kind: Event
metadata: {name: frontend.1, namespace: guestbook, annotations: {writ.dev/from: Deployment/frontend}}
involvedObject: {kind: Pod, namespace: guestbook, name: frontend-1}
reason: UndeclaredAccess
type: Warning
count: 3
firstTimestamp: "2026-01-31T12:00:00Z"
---
apiVersion: v1
kind: Node
metadata: {name: node-1}
spec: {podCIDR: 10.64.1.0/24}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: frontend-redis, namespace: guestbook}
spec:
  consumer: {kind: Deployment, name: frontend}
  target: {service: {name: redis-leader, ports: [6379]}}
---
apiVersion: writ.dev/v1alpha1
kind: Release
metadata: {name: guestbook, namespace: guestbook}
spec: {digest: "sha256:00", appliedAt: "2026-01-31T12:00:00Z", revision: 1, inventory: [{kind: Service, name: frontend}]}
---
apiVersion: writ.dev/v1alpha1
kind: ReleaseRevision
metadata: {name: guestbook.1, namespace: guestbook}
spec: {release: guestbook, digest: "sha256:00", appliedAt: "2026-01-31T12:00:00Z", revision: 1, summary: {created: 1}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: reader, namespace: guestbook}
rules:
- {apiGroups: [""], resources: [pods, pods/log], verbs: [get, list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "example:probe"}
rules:
- {nonResourceURLs: [/healthz, /metrics], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: all-of-it}
aggregationRule: {clusterRoleSelectors: [{matchLabels: {part: "true"}}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: readers, namespace: guestbook}
roleRef: {kind: Role, name: reader}
subjects:
- {kind: User, name: jane}
- {kind: ServiceAccount, name: default}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: probes}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "example:probe"}
subjects: [{kind: Group, name: monitors}]
---
apiVersion: writ.dev/v1alpha1
kind: Source
metadata: {name: guestbook, namespace: guestbook, annotations: {writ.dev/approve: "3f2a"}}
spec:
  repo: ssh://git@git.example.com/shop.git
  ref: main
  path: deploy
  environment: prod
  inputs: {registry: registry.example.com}
  interval: 5m
  drift: report
  gates: {maxDeletes: 0, openAccess: approve}
  secretRef: {name: deploy-key}
  verify: {allowedSigners: "ann@example.com ssh-ed25519 AAAA"}
  webhook: {secretRef: {name: hook}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: compute, namespace: guestbook}
spec:
  hard: {pods: "10", requests.cpu: "4", limits.memory: 8Gi, requests.example.com/gpu: 1, count/pods: 20}
  scopeSelector:
    matchExpressions: [{scopeName: PriorityClass, operator: In, values: [high]}]
---
apiVersion: v1
kind: LimitRange
metadata: {name: sizes, namespace: guestbook}
spec:
  limits:
  - type: Container
    max: {cpu: "2", memory: 1Gi}
    defaultRequest: {cpu: 100m}
    maxLimitRequestRatio: {memory: "4"}
  - type: Pod
    max: {memory: 2Gi}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: replicas.example.com}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: v1, kind: ConfigMap}
  matchConstraints:
    resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}]
  matchConditions: [{name: not-nodes, expression: '!("system:nodes" in request.userInfo.groups)'}]
  variables: [{name: most, expression: int(params.data.most)}]
  validations:
  - expression: object.spec.replicas <= variables.most
    messageExpression: '"at most " + string(variables.most) + " replicas in " + namespaceObject.metadata.name'
    reason: Forbidden
  auditAnnotations: [{key: replicas, valueExpression: "string(object.spec.replicas)"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: replicas.example.com}
spec:
  policyName: replicas.example.com
  validationActions: [Deny, Audit]
  paramRef: {name: limits, namespace: guestbook, parameterNotFoundAction: Allow}
  matchResources: {namespaceSelector: {matchLabels: {env: test}}}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: high}
value: 1000
preemptionPolicy: Never
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: guestbook}
spec:
  maxUnavailable: 25%
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector: {matchLabels: {app: web}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: store, namespace: guestbook}
spec:
  podSelector: {matchLabels: {app: store}}
  policyTypes: [Ingress, Egress]
  ingress:
  - from:
    - podSelector: {matchLabels: {app: api}}
      namespaceSelector: {matchExpressions: [{key: team, operator: In, values: [shop]}]}
    - ipBlock: {cidr: 10.0.0.0/8, except: [10.1.0.0/16]}
    ports: [{port: redis}, {port: 7000, endPort: 7010, protocol: UDP}, {protocol: SCTP}]
  egress: []
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web, namespace: guestbook}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  minReplicas: 2
  maxReplicas: 10
  metrics:
  - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 60}}}
  - {type: ContainerResource, containerResource: {name: memory, container: web, target: {type: AverageValue, averageValue: 200Mi}}}
  behavior: {scaleDown: {stabilizationWindowSeconds: 60, policies: [{type: Pods, value: 1, periodSeconds: 30}]}}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: fast}
provisioner: example.com/disk
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: data}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Gi}
  local: {path: /writ/volumes/data}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n1]}]}]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: guestbook}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: web}
spec: {controller: example.com/ingress}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web, namespace: guestbook}
spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}
---
apiVersion: writ.dev/v1alpha1
kind: Offer
metadata: {name: store, namespace: default}
spec:
  backend: {workload: {kind: Deployment, name: store}}
  visibility: ["//payments:checkout", "//audit:*", public]
  approval: manual
  approved: [0b8f4c1e-52a7-4c0d-9d55-7e2f6a1b3c90]
---
apiVersion: writ.dev/v1alpha1
kind: ServiceInstance
metadata: {name: jobs, namespace: default}
spec: {class: queue, params: {size: 2}, deletionPolicy: delete}
---
apiVersion: writ.dev/v1alpha1
kind: ServiceClass
metadata: {name: queue}
spec: {blueprint: queue, params: {type: object, properties: {size: {type: integer, default: 1}}}}
---
apiVersion: writ.dev/v1alpha1
kind: Blueprint
metadata: {name: queue}
spec:
  objects:
  - {apiVersion: v1, kind: Service, metadata: {name: {$name: ""}}, spec: {ports: [{port: 5672}]}}
  - {apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: {$name: ""}}, spec: {backend: {workload: {kind: Pod, name: queue}}}}
---
apiVersion: v1
kind: PodTemplate
metadata: {name: worker, namespace: guestbook}
template:
  metadata: {labels: {app: worker}}
  spec: {containers: [{name: worker, image: "worker:1"}]}
---
apiVersion: apps/v1
kind: ControllerRevision
metadata: {name: worker-1, namespace: guestbook}
revision: 1
data: {replicas: 1}
---
apiVersion: writ.dev/v1alpha1
kind: Monitor
metadata: {name: store, namespace: default}
spec:
  workload: {kind: Deployment, name: store}
  metrics: {port: http}
  status: {port: 8080, path: /status}
  alerts:
    Down: {expr: up == 0, for: 1m, severity: critical, summary: "{{ $labels.pod }} is down"}
    CrashLoop: {disabled: true}
---
apiVersion: writ.dev/v1alpha1
kind: Workflow
metadata: {name: nightly, namespace: default}
spec:
  schedule: "0 3 * * *"
  timeZone: Europe/Berlin
  timeoutSeconds: 3600
  historyLimit: 2
  params: {DAY: today}
  steps:
    extract: {cronJob: extract}
    load: {cronJob: load, after: [extract]}
---
apiVersion: writ.dev/v1alpha1
kind: Login
metadata: {name: ann}
spec:
  role: "example:probe"
  namespaces: [default]
  expires: "2100-01-01T00:00:00Z"
  tokenHash: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
