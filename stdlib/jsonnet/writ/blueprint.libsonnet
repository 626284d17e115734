// ServiceClasses with their Blueprints.

// watchUsers calls sync_users whenever the set of consumers changes.
local watchUsers = |||
  dir=/var/run/secrets/writ.dev/consumers
  watch_users() {
    while sleep 1; do
      users=$(ls $dir | paste -s -d ' ')
      if [ "$users" != "${synced-none}" ] && sync_users; then
        synced=$users
        touch /tmp/ready
      fi
    done
  }
|||;

local postgres = |||
  export PGDATA=/data/postgres PGHOST=/tmp PGUSER=postgres
  if [ ! -d $PGDATA ]; then
    rm -rf /data/new
    initdb -D /data/new -E UTF8
    printf '%s\n' 'local all postgres trust' 'host app +app all scram-sha-256' >/data/new/pg_hba.conf
    printf '%s\n' 'CREATE ROLE app' 'CREATE DATABASE app OWNER app' | postgres --single -D /data/new postgres
    mv /data/new $PGDATA
  fi
  chmod 700 $PGDATA
  sync_users() {
    {
      for user in $users; do
        echo "SELECT 'CREATE ROLE $user IN ROLE app' WHERE to_regrole('$user') IS NULL \gexec"
        echo "ALTER ROLE $user LOGIN PASSWORD '$(cat $dir/$user)'; ALTER ROLE $user SET role = app;"
      done
      old="FROM pg_roles WHERE rolname ~ '^writ_' AND rolname <> ALL (string_to_array('$users', ' '))"
      echo "SELECT format('ALTER ROLE %I NOLOGIN', rolname) $old \gexec"
      echo "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename IN (SELECT rolname $old);"
      echo "SELECT format('REASSIGN OWNED BY %I TO app; DROP OWNED BY %I; DROP ROLE %I', rolname, rolname, rolname) $old \gexec"
    } | PGOPTIONS='-c search_path=pg_catalog -c role=postgres -c log_min_error_statement=panic' psql -q -v ON_ERROR_STOP=1 app >/dev/null
  }
  watch_users &
  exec postgres -k /tmp -c listen_addresses='*' -c jit=off
|||;

local redis = |||
  export REDISCLI_AUTH=$(head -c 32 /dev/urandom | sha256sum | cut -c 1-64)
  echo "user default on >$REDISCLI_AUTH +@all" >/tmp/users.acl
  sync_users() {
    known=$(redis-cli -e ACL USERS) || return
    for user in $users; do
      printf '>%s' "$(cat $dir/$user)" | redis-cli -e -x ACL SETUSER $user on '~*' '&*' +@all -@admin || return
    done
    for user in $known; do
      [ $user = default ] || [ -e $dir/$user ] || redis-cli -e ACL DELUSER $user || return
    done
  }
  watch_users &
  exec redis-server --dir /data --appendonly yes --aclfile /tmp/users.acl --protected-mode no
|||;

local name = { '$name': '' };
local labels = { 'app.kubernetes.io/name': name };

local server(class, image, port, binding, script) = {
  local pod = {
    automountServiceAccountToken: false,
    securityContext: { runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: 'OnRootMismatch' },
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
    containers: [{
      name: class,
      image: image,
      command: ['sh', '-ec', watchUsers + script],
      resources: { '$param': 'resources' },
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] }, seccompProfile: { type: 'RuntimeDefault' } },
      volumeMounts: [{ name: 'data', mountPath: '/data' }],
      startupProbe: { exec: { command: ['test', '-e', '/tmp/ready'] }, periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 3600 },
      readinessProbe: { tcpSocket: { port: port }, periodSeconds: 2 },
    }],
  },
  local document(apiVersion, kind, name, spec) = { apiVersion: apiVersion, kind: kind, metadata: { name: name }, spec: spec },

  serviceClass: document('writ.dev/v1alpha1', 'ServiceClass', class, {
    blueprint: class,
    binding: binding { passwords: true },
    params: {
      type: 'object',
      properties: {
        storage: { type: 'string', default: '1Gi' },
        resources: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true, default: { requests: { cpu: '50m', memory: '64Mi' } } },
      },
    },
  }),
  blueprint: document('writ.dev/v1alpha1', 'Blueprint', class, {
    objects: [
      document('v1', 'PersistentVolumeClaim', name, { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: { '$param': 'storage' } } } }),
      document('v1', 'Service', name, { selector: labels, ports: [{ name: class, port: port }] }),
      document('writ.dev/v1alpha1', 'Offer', name, { backend: { workload: { kind: 'StatefulSet', name: name } } }),
      document('apps/v1', 'StatefulSet', name, { serviceName: name, selector: { matchLabels: labels }, template: { metadata: { labels: labels }, spec: pod } }),
    ],
  }),
};

{
  postgres(image='postgres:17'):: server('postgres', image, 5432, { type: 'postgresql', uriSuffix: '/app?sslmode=disable', entries: { database: 'app' } }, postgres),
  redis(image='redis:7'):: server('redis', image, 6379, {}, redis),
}
