export PGHOST=/tmp PGUSER=postgres PGDATABASE=postgres
exec 3>&1
# The session's slot keeps the WAL that the copy needs.
result=$(psql -Xq -o /dev/null -v ON_ERROR_STOP=1 \
  -c "SELECT pg_create_physical_replication_slot('writ_dump_' || pg_backend_pid(), true, true)" \
  -c '\! pg_basebackup -D - -F tar -X fetch -c fast --no-manifest >&3 && echo ok')
[ "$result" = ok ]
