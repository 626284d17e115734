export PGDATA=/data/postgres PGHOST=/tmp PGUSER=postgres PGDATABASE=postgres
rm -f /tmp/ready /tmp/revoked
if [ ! -d $PGDATA ]; then
  if ! id -un >/dev/null 2>&1; then
    echo "the image has no user $(id -u): set the class's uid to that of the user postgres (70 on Alpine)" >&2
    exit 1
  fi
  rm -rf /data/new
  initdb -D /data/new -E UTF8 -U postgres
  printf '%s\n' 'local all postgres trust' 'host app +app all scram-sha-256' >/data/new/pg_hba.conf
  printf '%s\n' 'CREATE ROLE app' 'CREATE DATABASE app OWNER app' | postgres --single -D /data/new -c exit_on_error=on postgres
  sync /data/new/pg_hba.conf
  mv /data/new $PGDATA
  sync /data
fi
chmod 700 $PGDATA
# After a crash, the lock files can be empty or name an unrelated process.
if [ ! "/proc/$(head -n 1 $PGDATA/postmaster.pid 2>/dev/null)/cwd" -ef $PGDATA ]; then
  rm -f $PGDATA/postmaster.pid /tmp/.s.PGSQL.*.lock
fi
# Consumers are refused until end_sessions has listed the revoked logins.
echo 'local all postgres trust' >/tmp/pg_hba.conf

# run_sql runs its input in the database postgres, which consumers cannot reach.
run_sql() {
  { cat <<'SQL'; cat; } | PGAPPNAME=$1 psql -Xq -v ON_ERROR_STOP=1 -v VERBOSITY=terse >/dev/null
SET log_min_error_statement = panic;
SET log_error_verbosity = terse;
CREATE TEMP VIEW logins AS
  SELECT file::name AS login, rtrim(pg_read_file(dir || file, 0, 1024, true), E'\n') AS password
  FROM concat('/var/run/secrets/writ.dev/consumers', '/') dir, pg_ls_dir(dir, true, false) file WHERE file ~ '^writ_';
CREATE TEMP VIEW revoked AS
  SELECT oid, rolname, rolcanlogin FROM pg_roles WHERE rolname ~ '^writ_' AND rolname NOT IN (SELECT login FROM logins);
SQL
}

# end_sessions revokes logins. It needs no lock that a consumer can hold, and it
# keeps its connection. It also ends sessions that block sync_roles or logging in.
end_sessions() {
  run_sql writ-end-sessions <<'SQL'
DO $do$
DECLARE
  rules text := (SELECT string_agg(format(E'host all %I all reject\n', rolname), '' ORDER BY rolname) FROM revoked);
BEGIN
  BEGIN
    rules := concat(rules, E'local replication postgres trust\n', translate(pg_read_file('pg_hba.conf'), E'\t', ' '));
    IF rules IS DISTINCT FROM current_setting('writ.rules', true) THEN
      EXECUTE format('COPY (SELECT unnest(%L::text[])) TO %L', string_to_array(rules, E'\n'), current_setting('hba_file'));
      PERFORM pg_reload_conf(), set_config('writ.rules', rules, false);
    END IF;
  EXCEPTION WHEN OTHERS THEN RAISE WARNING 'write pg_hba.conf: %', SQLERRM;
  END;
  PERFORM pg_terminate_backend(pid) FROM pg_stat_activity
  WHERE usesysid IN (SELECT oid FROM revoked) OR usesysid IS NOT NULL AND usename IS NULL;
  PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename <> 'postgres' AND pid IN (
    SELECT unnest(pg_blocking_pids(pid)) FROM pg_locks l LEFT JOIN pg_stat_activity a USING (pid)
    WHERE (to_jsonb(l) ->> 'waitstart')::timestamptz < now() - interval '2s'
    AND (a.pid IS NULL OR state = 'starting' OR usename = 'postgres' AND application_name = 'writ-sync-roles'));
  -- A smart shutdown waits for every session.
  PERFORM pg_terminate_backend(pid) FROM pg_stat_activity
  WHERE usename = 'postgres' AND application_name ~ '^writ-' AND pg_read_file('postmaster.pid') ~ '\nstopping'
  ORDER BY pid = pg_backend_pid();
END $do$ \watch 1
SQL
}

# sync_roles creates logins and undoes changes that would keep them out. Each
# statement has its own transaction, so that a failure affects no other.
sync_roles() {
  run_sql writ-sync-roles <<'SQL'
SET lock_timeout = '5s';
CREATE TEMP TABLE applied (login name, password text, verifier text);
CREATE TEMP VIEW repairs (step, statement) AS
  SELECT CASE WHEN oid IS NULL THEN 1 ELSE 3 END, format(
    CASE WHEN oid IS NULL THEN 'CREATE ROLE %1$I IN ROLE app;'
      WHEN NOT pg_has_role(oid, 'app', 'member') THEN 'REVOKE %1$I FROM app; GRANT app TO %1$I;' ELSE '' END ||
    'ALTER ROLE %1$I LOGIN CONNECTION LIMIT 100 PASSWORD %2$L; ALTER ROLE %1$I SET role = app;'
    'ALTER ROLE %1$I SET local_preload_libraries FROM CURRENT; DELETE FROM applied WHERE login = %1$L;'
    'INSERT INTO applied SELECT rolname, %2$L, rolpassword FROM pg_authid WHERE rolname = %1$L', login, password)
  FROM logins l LEFT JOIN pg_authid ON rolname = login
  WHERE password <> '' AND NOT EXISTS (
    SELECT FROM applied a WHERE rolcanlogin AND (a.login, a.password, verifier) = (l.login, l.password, rolpassword))
  UNION ALL SELECT 2, 'ALTER DATABASE app CONNECTION LIMIT -1' FROM pg_database WHERE datname = 'app' AND datconnlimit <> -1
  UNION ALL SELECT 2, 'GRANT CONNECT ON DATABASE app TO app' WHERE NOT has_database_privilege('app', 'app', 'connect')
  -- wal_sender_timeout has the same unit, and serves to normalize the value.
  UNION ALL SELECT 2, format('ALTER DATABASE app RESET %I', split_part(setting, '=', 1))
  FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting
  WHERE datname = 'app' AND setrole = 0 AND CASE WHEN setting ~ '^(statement|transaction|idle_session)_timeout='
    THEN set_config('wal_sender_timeout', split_part(setting, '=', 2), true) ~ '^\d\d?ms' END
  UNION ALL SELECT 4, format('ALTER ROLE %I NOLOGIN', rolname) FROM revoked WHERE rolcanlogin;
DO $do$
DECLARE
  repair text;
BEGIN
  FOREACH repair IN ARRAY ARRAY(SELECT statement FROM repairs ORDER BY step) LOOP
    BEGIN
      EXECUTE repair;
    EXCEPTION WHEN OTHERS THEN RAISE WARNING 'sync roles: %', SQLERRM;
    END;
    COMMIT;
  END LOOP;
  COPY (SELECT rolname FROM revoked WHERE NOT rolcanlogin) TO '/tmp/revoked';
  IF pg_conf_load_time() > pg_postmaster_start_time() AND pg_stat_file('/tmp/ready', true) IS NULL THEN
    COPY (SELECT) TO '/tmp/ready';
  END IF;
END $do$ \watch 1
SQL
}

# drop_roles gives the objects of revoked logins to app. Consumers control the
# settings of their database, so this session overrides every one. While a role
# cannot be dropped, app inherits its privileges.
drop_roles() {
  [ -s /tmp/revoked ] || return 0
  run_sql writ-drop-roles <<'SQL'
SET search_path = pg_catalog, pg_temp;
SET lock_timeout = '200ms';
SELECT string_agg(format('-c %s=%s', name, regexp_replace(setting, '[\s\\]', '\\\&', 'g')), ' ') || ' -c role=postgres' AS options,
  ARRAY(SELECT oid FROM revoked WHERE NOT rolcanlogin AND NOT EXISTS (SELECT FROM pg_stat_activity WHERE usesysid = revoked.oid)) AS roles
FROM pg_settings WHERE context = 'user' AND name !~ '^transaction_(isolation|read_only|deferrable)' \gset
\setenv PGOPTIONS :options
\connect -reuse-previous=off app
\set ON_ERROR_STOP off
SELECT format('REASSIGN OWNED BY %1$I TO app; DROP OWNED BY %1$I; DROP ROLE %1$I', rolname) FROM pg_roles WHERE oid = ANY (:'roles') \gexec
SELECT format('REVOKE app FROM %1$I; GRANT %1$I TO app', rolname) FROM pg_roles
WHERE oid = ANY (:'roles') AND NOT rolcanlogin AND pg_has_role(oid, 'app', 'member') \gexec
SELECT pg_sleep(3) FROM pg_roles WHERE oid = ANY (:'roles') LIMIT 1;
SQL
}

for task in end_sessions sync_roles drop_roles; do
  while sleep 1; do $task || :; done &
done
exec postgres -k /tmp -c listen_addresses='*' -c jit=off -c hba_file=/tmp/pg_hba.conf -c max_connections=120 -c authentication_timeout=5s
