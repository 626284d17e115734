// Package blueprint has ServiceClasses with their Blueprints. An administrator
// applies each once for a cluster:
//
//	import "writ.dev/blueprint"
//
//	postgres: blueprint.#Postgres
//
// Both take the parameters storage (1Gi) and resources. The Jsonnet equivalent is
// writ.blueprint.
package blueprint

// #Postgres is the class postgres: one PostgreSQL server with a database "app",
// which its consumers own together.
#Postgres: {
	// image has the official image's programs and user.
	image: *"postgres:17" | string
	// documents are the ServiceClass and the Blueprint.
	documents: (_#Server & {
		class:   "postgres"
		"image": image
		port:    5432
		binding: {type: "postgresql", uriSuffix: "/app?sslmode=disable", entries: database: "app"}
		script: _postgres
	}).out
}

// #Redis is the class redis: one Redis server with an append-only file.
#Redis: {
	// image has the official image's programs.
	image: *"redis:7" | string
	// documents are the ServiceClass and the Blueprint.
	documents: (_#Server & {class: "redis", "image": image, port: 6379, binding: {}, script: _redis}).out
}

_#Server: {
	class:  string
	image:  string
	port:   int
	script: string
	binding: {...}
	let Name = {"$name": ""}
	let Labels = {"app.kubernetes.io/name": Name}
	out: serviceClass: {
		apiVersion: "writ.dev/v1alpha1"
		kind:       "ServiceClass"
		metadata: name: class
		spec: {
			...
			blueprint: class
			"binding": {passwords: true, for k, v in binding {(k): v}, ...}
			params: {
				type: "object"
				properties: storage: {type: "string", default: "1Gi"}
				properties: resources: {type: "object", "x-kubernetes-preserve-unknown-fields": true, default: requests: {cpu: "50m", memory: "64Mi"}}
			}
		}
	}
	out: blueprint: {
		apiVersion: "writ.dev/v1alpha1"
		kind:       "Blueprint"
		metadata: name: class
		spec: objects: [for o in [
			{apiVersion: "v1", kind: "PersistentVolumeClaim", spec: {accessModes: ["ReadWriteOnce"], resources: requests: storage: "$param": "storage"}},
			{apiVersion: "v1", kind: "Service", spec: {selector: Labels, ports: [{name: class, "port": port}]}},
			{apiVersion: "writ.dev/v1alpha1", kind: "Offer", spec: backend: workload: {kind: "StatefulSet", name: Name}},
			{apiVersion: "apps/v1", kind: "StatefulSet", spec: {serviceName: Name, selector: matchLabels: Labels, template: {metadata: labels: Labels, spec: Pod}}},
		] {o, metadata: name: Name}]
	}
	let Pod = {
		automountServiceAccountToken: false
		securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: "OnRootMismatch"}
		volumes: [{name: "data", persistentVolumeClaim: claimName: Name}]
		containers: [{
			name:    class
			"image": image
			command: ["sh", "-ec", _watchUsers + script]
			resources: "$param": "resources"
			securityContext: {allowPrivilegeEscalation: false, capabilities: drop: ["ALL"], seccompProfile: type: "RuntimeDefault"}
			volumeMounts: [{name: "data", mountPath: "/data"}]
			startupProbe: {exec: command: ["test", "-e", "/tmp/ready"], periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 3600}
			readinessProbe: {tcpSocket: "port": port, periodSeconds: 2}
		}]
	}
}

// _watchUsers calls sync_users whenever the set of consumers changes.
_watchUsers: #"""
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

	"""#

_postgres: #"""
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

	"""#

_redis: #"""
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

	"""#
