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
