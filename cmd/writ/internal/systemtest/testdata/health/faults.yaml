# Each key is a cluster, and each of its items a group of faults that last at the same
# time. The cluster is healthy before and after a group. Repairs run in reverse order.
quick:
- - code: AlertFiring
    alert: SiteDown
    subject: Deployment default/site
    text: no pod answers
    cause: ['writ apply "$FILES/down" --yes --no-wait']
    repair: [writ delete down --yes]
  - code: IngressErrors
    subject: Ingress default/site
    text: 100% of its requests for Service site
    cause: ['kubectl create ingress site --default-backend site:9', '@request n1']
    repair: [kubectl delete ingress site]
  - code: JobFailed
    subject: Job default/once
    cause:
    - |
      kubectl create job once --image app:1 --dry-run=client -o yaml -- /absent | sed 's/^spec:/&\n  backoffLimit: 0/' | kubectl create -f -
      kubectl wait job once --for condition=Failed --timeout 2m
    repair: [kubectl delete job once]
  - code: JobBlocked
    subject: Job full/late
    text: quota
    cause: [kubectl create namespace full, kubectl -n full create quota none --hard pods=0, 'kubectl -n full create job late --image app:1']
    repair: [kubectl -n full delete job late]
  - code: TunnelDown
    subject: node n1 and node n2
    text: UDP port 8473
    cause: ['$n2 nft "table ip fault { chain in { type filter hook input priority 0; udp dport 8473 drop; }; }"']
    repair: [$n2 nft delete table ip fault]
  # A dropped packet would slow the rounds so much that IngressErrors had too few samples.
  - code: PortUnreachable
    subject: node n2
    text: connection refused
    cause: ['$n2 nft "table ip port { chain in { type filter hook input priority 0; tcp dport 80 reject; }; }"']
    repair: [$n2 nft delete table ip port]
  - code: RuntimeDown
    subject: node n1
    text: start containerd
    cause: ['@kill-runtime']
    repair: ['@runtime']

servers:
- - code: ServerDiskLow
    subject: server 172.31.0.1:6443
    cause: ['mount -o remount,size=400m data']
    repair: ['mount -o remount,size=8g data']
- - code: ServerDiskFull
    subject: server 172.31.0.1:6443
    cause: ['mount -o remount,size=$(($(du -sm data | cut -f1) + 30))m data']
    repair: ['mount -o remount,size=8g data']
- - code: TwoVoters
    subject: cluster
    cause: ['@newer-server newer']
    repair: ['writ server remove 172.31.0.1:7443']
  - code: MixedVersions
    subject: cluster
    text: v99.0.0
  - code: AgentOutdated
    subject: node n2
    cause:
    - '@stop n2'
    - kubectl patch node n2 --subresource=status -p '{"status":{"nodeInfo":{"kubeletVersion":"v0.1.0"}}}'
    repair: ['@agent n2']
- - code: ServerLagging
    subject: server 172.31.0.14:6443
    text: revisions behind
    cause:
    - '@server s2'
    - '@server s3'
    # Large entries do not arrive, while heartbeats and requests for the status do.
    - $s3 nft "table ip fault { chain in { type filter hook input priority 0; ct original bytes > 20000 meta length > 1000 drop; }; }"
    - seq 50000 >large && kubectl create configmap large --from-file large
    - seq 1100 | sed 's/.*/{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c&"}}/' | kubectl create --validate=false -f -
    repair: [$s3 nft delete table ip fault]
- - code: ServerUnreachable
    subject: server 172.31.0.14:6443
    cause: ['@stop s3']
    repair: ['@server s3']
- - code: NoQuorum
    subject: cluster
    text: reaches 1 of 3 voters
    cause: ['@stop s2', '@stop s3']
    repair: ['@server s2', '@server s3']

nodes:
- - code: NodeCordoned
    subject: node n1
    cause: [writ cordon n1]
    repair: [writ uncordon n1]
  - code: AgentUnreachable
    subject: node n1
    cause: ['$n1 nft "table ip fault { chain in { type filter hook input priority 0; tcp dport 10250 reject with tcp reset; }; }"']
    repair: [$n1 nft delete table ip fault]
  - code: NodeDiskLow
    subject: node n2
    cause: ['mount -o remount,size=100m n2', 'fallocate -l 97m n2/filler']
    repair: [rm n2/filler, 'mount -o remount,size=8g n2']
  - code: NodePressure
    subject: node n2
- - code: TunnelDown
    subject: node n1 and node n2
    text: loses packets of 1450 bytes
    cause: ['$n2 nft "table ip fault { chain in { type filter hook input priority 0; udp dport 8473 meta length > 1400 drop; }; }"']
    repair: [$n2 nft delete table ip fault]
- - code: NodeNotReady
    subject: node n2
    cause: ['@stop n2']
    repair: ['@agent n2']
  - code: ClockSkew
    subject: node n2
    cause: ['@skewed-agent n2']
    repair: ['@stop n2']
- - code: NoNodes
    subject: cluster
    cause: ['@stop n1', '@stop n2', kubectl delete node n1 n2]
    repair: ['@agent n1', '@agent n2']
  - code: NoBackup
    subject: backup
    cause: [kubectl -n kube-system delete configmap writ-backup]
    repair: [writ backup backups/]

volumes:
- - code: VolumesNotBackedUp
    subject: backup
    cause: [writ cordon n1, 'for claim in a b; do "$FILES/volume.sh" $claim >$claim; done', writ uncordon n1]
    repair: [writ backup backups/ --volumes --key-file key]
  - code: VolumeMoveFailed
    subject: claim default/b
    cause: ['kubectl annotate pv $(cat b) writ.dev/move-to=absent']
    repair: ['kubectl annotate pv $(cat b) writ.dev/move-error-']
- - code: VolumeMoving
    subject: claim default/a
    cause: ['kubectl annotate pv $(cat a) writ.dev/move-to=n1']
    repair: [kubectl delete pod a-0 --now --wait=false]
- - code: VolumeDataMissing
    subject: claim default/b
    cause: ['mv n2/persistent-volumes/$(cat b) n2/lost']
  - code: BackupFailed
    subject: backup
    cause: ['! writ backup backups/ --volumes --key-file key']
    repair: ['mv n2/lost n2/persistent-volumes/$(cat b)', writ backup backups/ --volumes --key-file key]
  # The volume takes over half of the disk, and the client stalls after the warning.
- - code: BackupPauseLong
    subject: claim default/b
    text: no room for a local copy
    cause:
    - |
      mount -o remount,size=1500m n2
      head -c 64M /dev/urandom >n2/persistent-volumes/$(cat b)/large
      fallocate -l 750M n2/persistent-volumes/$(cat b)/large
      writ backup backups/ --volumes --key-file key >pause.log 2>&1 &
      timeout 60 sh -c 'until grep -q "default/b: .* no room" pause.log; do sleep 0.01; done'
      kill -STOP $!; sleep 12; kill -CONT $!; wait $!
    repair: ['rm n2/persistent-volumes/$(cat b)/large', 'mount -o remount,size=8g n2', writ backup backups/ --volumes --key-file key]
- - code: VolumeDataUnexpected
    subject: claim default/b
    text: node n1 has a copy
    cause: ['mkdir -p n1/persistent-volumes/$(cat b)']
    repair: ['rmdir n1/persistent-volumes/$(cat b)']
- - code: VolumeStaleCopies
    subject: claim default/a
    cause: ['@stop n2', 'kubectl annotate pv $(cat a) writ.dev/stale-copies=n2']
    repair: ['@agent n2']
- - code: VolumeNodeMissing
    subject: claim default/b
    cause: ['@stop n2', kubectl delete node n2]
    repair: ['@agent n2']
  # The record is as a scheduled backup left it long ago.
- - code: BackupOld
    subject: backup
    cause:
    - kubectl -n kube-system patch configmap writ-backup -p '{"data":{"record.json":"{\"objects\":\"2020-01-01T00:00:00Z\",\"next\":\"2020-01-02T00:00:00Z\"}"}}'
    repair: [writ backup --retire unnamed, writ backup backups/ --volumes --key-file key]
  - code: BackupOverdue
    subject: backup
- - code: CheckUnknown
    subject: backups
    text: is damaged
    cause:
    - kubectl -n kube-system patch configmap writ-backup -p '{"data":{"record.json":"damaged"}}'
    repair: [writ backup backups/ --volumes --key-file key]

stored:
- - code: IngressUnprotected
    subject: Ingress default/old
    text: auth-url
    cause: [kubectl create service clusterip old --tcp 80, '@unvalidated ingress.json']
    repair: [kubectl annotate ingress old writ.dev/ignore-annotations=nginx.ingress.kubernetes.io/auth-url]
  # The CronJob is years old, and has missed the deadline of every run.
- - code: ScheduleOverdue
    subject: CronJob default/missed
    text: none has succeeded yet
    cause: ['@unvalidated cronjob.json']
    repair: [kubectl delete cronjob missed]

workloads:
- - code: ImagePull
    subject: Deployment broken/absent
    cause: ['kubectl create -f "$FILES/broken.yaml"']
    repair: [kubectl delete namespace broken limited]
  - {code: ContainerError, subject: Pod broken/unconfigured}
  - {code: CrashLoop, alert: CrashLoop, subject: Pod broken/crash}
  - {code: CanaryHeld, subject: Deployment broken/held}
  - {code: IngressServiceMissing, subject: Ingress broken/front}
  - {code: CertificateInvalid, subject: Secret broken/absent}
  - {code: CertificateNotIssued, subject: Ingress broken/front, text: no ACME authority}
  - {code: IngressPasswordsInvalid, subject: Ingress broken/front, text: Secret users does not exist}
  - code: IngressRouteIgnored
    subject: Ingress broken/front
    cause:
    - >-
      kubectl -n broken patch ingress front -p '{"spec":{"rules":[{"host":"twice.example","http":{"paths":[
      {"path":"/","pathType":"Prefix","backend":{"service":{"name":"one","port":{"number":80}}}},
      {"path":"/","pathType":"Prefix","backend":{"service":{"name":"two","port":{"number":80}}}}]}}]}}'
  - {code: CertificateExpired, subject: Secret broken/expired, cause: ['@certificate expired']}
  - {code: CertificateExpiring, subject: Secret broken/expiring, cause: ['@certificate expiring']}
  - {code: WorkloadUnavailable, subject: StatefulSet limited/half, text: 1 of 2 ready}
  - code: RolloutStuck
    subject: Deployment limited/stuck
    cause:
    - kubectl -n limited wait pod half-0 --for create
    - kubectl -n limited create deployment stuck --image app:1
  - code: JobBlocked
    subject: CronJob limited/nightly
    cause:
    - kubectl -n limited create quota jobs --hard count/jobs.batch=0
    - kubectl -n limited create cronjob nightly --image app:1 --schedule '* * * * *'
  - code: WorkflowFailed
    subject: Workflow default/report
    cause: ['writ apply "$FILES/workflow" --yes']
    repair: [writ delete workflow --yes]
  - code: HeldAfterRestore
    subject: Job default/held
    text: kubectl delete job held
    cause:
    - kubectl create job held --image app:1 --dry-run=client -o yaml | kubectl annotate --local -f - -o yaml writ.dev/held=restore | kubectl create -f -
    repair: [kubectl delete job held]
  - {code: DependencyNotReady, subject: Dependency broken/db}
  - {code: PodPending, subject: Pod broken/nowhere}
