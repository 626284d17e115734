export PGDATA=/data/postgres PGHOST=/tmp PGUSER=postgres PGDATABASE=postgres

# Frameworks connect to the database postgres in order to create another. This script
# then needs a database of its own.
if [ "$WRIT_CREATE_DATABASES" = true ]; then
  PGDATABASE=writ_admin
fi

# fail ends the container with a message, which the pod's status also gets.
fail() {
  printf '%s\n' "$*" >&2
  if [ -w /dev/termination-log ]; then
    printf '%s\n' "$*" >/dev/termination-log
  fi
  exit 1
}

check_version() {
  data_version=$(cat $PGDATA/PG_VERSION)
  image_version=$(postgres --version)
  image_version=${image_version#*) }
  image_version=${image_version%%[!0-9]*}

  if [ "$image_version" != "$data_version" ]; then
    fail "the image has PostgreSQL $image_version, which cannot open the data of PostgreSQL $data_version:" \
      "go back to an image of version $data_version, and see \"Upgrade to a new major version\" in docs/databases.md"
  fi
}

rm -f /tmp/ready /tmp/revoked
if [ ! -d $PGDATA ]; then
  if ! id -un >/dev/null 2>&1; then
    fail "the image has no user $(id -u): set the class's uid to that of the user postgres (70 on Alpine)"
  fi
  rm -rf /data/new
  initdb -D /data/new -E UTF8 -U postgres
  # Single-user mode would give extensions the low OIDs of built-in objects, which pg_dump omits.
  pg_resetwal -o 16384 /data/new >/dev/null
  printf '%s\n' 'local all postgres trust' 'host app +app all scram-sha-256' >/data/new/pg_hba.conf
  printf '%s\n' 'CREATE ROLE app' 'CREATE DATABASE app OWNER app' | postgres --single -D /data/new -c exit_on_error=on postgres
  sync /data/new/pg_hba.conf
  mv /data/new $PGDATA
  sync /data
fi
check_version
chmod 700 $PGDATA
# After a crash, the lock files can be empty or name an unrelated process.
if [ ! "/proc/$(head -n 1 $PGDATA/postmaster.pid 2>/dev/null)/cwd" -ef $PGDATA ]; then
  rm -f $PGDATA/postmaster.pid /tmp/.s.PGSQL.*.lock
fi
# Consumers are refused until end_sessions has listed the revoked logins.
echo 'local all postgres trust' >/tmp/pg_hba.conf

# run_offline runs its input in a database before the server starts. Single-user mode
# ignores the settings that consumers have given the database. In the input, a
# semicolon before an empty line ends the transaction.
run_offline() {
  status=0
  postgres --single -j -c exit_on_error=on -c search_path=pg_catalog,pg_temp -c jit=off \
    -c log_min_error_statement=panic -c log_error_verbosity=terse -c log_checkpoints=off \
    -c writ.extensions="$WRIT_EXTENSIONS" -c writ.create_databases="$WRIT_CREATE_DATABASES" \
    ${libraries:+-c "shared_preload_libraries=$libraries"} "$1" >/dev/null 2>/tmp/offline.log || status=$?
  cat /tmp/offline.log >&2
  [ $status != 0 ] || return 0

  reason="prepare the database $1: postgres exited with status $status"
  while read -r line; do
    case $line in *'FATAL:  '*) reason=${line#*FATAL:  } ;; esac
  done </tmp/offline.log
  fail "$reason"
}

# prepare_databases checks the parameter extensions, and applies createDatabases.
prepare_databases() {
  run_offline postgres <<'SQL'
DO $do$
DECLARE
  can_create bool := current_setting('writ.create_databases') = 'true';
  missing text := (
    SELECT string_agg(listed, ', ') FROM unnest(string_to_array(current_setting('writ.extensions'), ',')) listed
    WHERE listed NOT IN (SELECT name FROM pg_available_extensions));
BEGIN
  IF missing IS NOT NULL THEN
    RAISE 'the image lacks the extension %: set the instance''s image to one that has it, such as '
      'pgvector/pgvector:pg% for vector, or remove the name from params.extensions',
      missing, current_setting('server_version_num')::int / 10000;
  END IF;
  IF can_create THEN
    REVOKE CREATE ON SCHEMA public FROM PUBLIC;
    ALTER ROLE app CREATEDB;
  ELSIF (SELECT rolcreatedb FROM pg_roles WHERE rolname = 'app') THEN
    ALTER ROLE app NOCREATEDB;
  END IF;
END $do$;

-- A consumer may have dropped app. The limit -2 marks the remains of an interrupted drop.
COPY (
  SELECT statement FROM (VALUES
    (1, 'DROP DATABASE app', EXISTS (SELECT FROM pg_database WHERE datname = 'app' AND datconnlimit = -2)),
    (2, 'CREATE DATABASE app OWNER app', NOT EXISTS (SELECT FROM pg_database WHERE datname = 'app' AND datconnlimit <> -2)),
    (3, 'CREATE DATABASE writ_admin TEMPLATE template0', current_setting('writ.create_databases') = 'true'
      AND NOT EXISTS (SELECT FROM pg_database WHERE datname = 'writ_admin' AND datdba = 'postgres'::regrole))
  ) steps (step, statement, is_needed) WHERE is_needed ORDER BY step
) TO '/tmp/statements';
SQL

  while read -r statement; do
    echo "$statement" | run_offline postgres
  done </tmp/statements
}

# find_libraries sets libraries to what the server must preload. An installed
# extension keeps its library when it is no longer listed.
find_libraries() {
  run_offline app <<'SQL'
COPY (
  SELECT concat_ws(',', nullif(current_setting('shared_preload_libraries'), ''), string_agg(name, ',' ORDER BY name))
  FROM pg_available_extensions
  WHERE name IN ('pg_stat_statements', 'pg_stat_monitor', 'pg_qualstats', 'pg_search', 'pgaudit', 'timescaledb', 'vchord')
    AND (installed_version IS NOT NULL OR name = ANY (string_to_array(current_setting('writ.extensions'), ',')))
) TO '/tmp/libraries';
SQL
  libraries=$(cat /tmp/libraries)
}

# create_extensions creates the missing extensions of a database in one transaction.
# Their scripts run as the superuser and search schemas that consumers write to, so the
# consumers' functions, operators and domains move to other schemas meanwhile.
create_extensions() {
  run_offline "$1" <<'SQL'
DO $do$
DECLARE
  existing text[] := ARRAY(SELECT extname FROM pg_extension);
  listed text[] := string_to_array(current_setting('writ.extensions'), ',');
  extension text;
  item record;
BEGIN
  IF listed <@ existing THEN
    RETURN;
  END IF;
  -- Otherwise neither this block nor an extension's script could catch an error.
  SET exit_on_error = off;
  CREATE SCHEMA IF NOT EXISTS public AUTHORIZATION app;
  -- Hide the consumers' code.
  CREATE TEMP TABLE hidden ON COMMIT DROP AS
    SELECT kind, catalog, id, nspname AS home, 'writ_hidden_' || n.oid AS shelter
    FROM (
      SELECT 'ROUTINE', tableoid, oid, pronamespace, proowner FROM pg_proc
      UNION ALL SELECT 'OPERATOR', tableoid, oid, oprnamespace, oprowner FROM pg_operator
      UNION ALL SELECT 'DOMAIN', tableoid, oid, typnamespace, typowner FROM pg_type WHERE typtype = 'd'
    ) code (kind, catalog, id, namespace, owner) JOIN pg_namespace n ON n.oid = namespace
    WHERE owner <> 'postgres'::regrole AND (nspname = 'public' OR n.oid IN (SELECT extnamespace FROM pg_extension)
      OR nspname IN (SELECT schema FROM pg_available_extension_versions));
  FOR item IN SELECT DISTINCT shelter FROM hidden LOOP
    EXECUTE format('CREATE SCHEMA %I', item.shelter);
  END LOOP;
  FOR item IN SELECT * FROM hidden LOOP
    EXECUTE format('ALTER %s %s SET SCHEMA %I', item.kind, (pg_identify_object(item.catalog, item.id, 0)).identity, item.shelter);
  END LOOP;
  -- With CASCADE, an extension that demands another schema gets it.
  FOREACH extension IN ARRAY listed LOOP
    EXECUTE format('CREATE EXTENSION IF NOT EXISTS %I SCHEMA public CASCADE', extension);
  END LOOP;
  SET search_path = pg_catalog, pg_temp;
  -- As with a trusted extension, app owns the extension but not its objects. Loading a dump needs that.
  UPDATE pg_extension SET extowner = 'app'::regrole WHERE extname <> ALL (existing);
  -- Return the consumers' code.
  FOR item IN SELECT * FROM hidden LOOP
    EXECUTE format('ALTER %s %s SET SCHEMA %I', item.kind, (pg_identify_object(item.catalog, item.id, 0)).identity, item.home);
  END LOOP;
  FOR item IN SELECT DISTINCT shelter FROM hidden LOOP
    EXECUTE format('DROP SCHEMA %I', item.shelter);
  END LOOP;
  SET exit_on_error = on;
EXCEPTION WHEN OTHERS THEN
  RAISE 'create the extensions % in the database %: %: change params.extensions or the instance''s image',
    array_to_string(listed, ', '), current_database(), SQLERRM;
END $do$;
SQL
}

# run_sql runs its input in PGDATABASE, which consumers cannot reach. It takes the
# session's name, and optionally a value for the variable :argument.
run_sql() {
  { cat <<'SQL'; cat; } | PGAPPNAME=$1 psql -Xq -v argument="$2" -v ON_ERROR_STOP=1 -v VERBOSITY=terse >/dev/null
SET log_min_error_statement = panic;
SET log_error_verbosity = terse;
CREATE TEMP VIEW logins AS
  SELECT file::name AS login, rtrim(pg_read_file(dir || file, 0, 1024, true), E'\n') AS password
  FROM concat('/var/run/secrets/writ.dev/consumers', '/') dir, pg_ls_dir(dir, true, false) file WHERE file ~ '^writ_';
CREATE TEMP VIEW revoked AS
  SELECT oid, rolname, rolcanlogin FROM pg_roles WHERE rolname ~ '^writ_' AND rolname NOT IN (SELECT login FROM logins);
CREATE TEMP VIEW unused AS
  SELECT oid, rolname FROM revoked WHERE NOT rolcanlogin AND NOT EXISTS (SELECT FROM pg_stat_activity WHERE usesysid = revoked.oid);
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
    IF current_database() = 'writ_admin' THEN
      rules := concat(rules, E'\nhost writ_admin,template0,template1 all all reject\nhost all +app all scram-sha-256');
    END IF;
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
  UNION ALL SELECT 2, 'ALTER DATABASE app CONNECTION LIMIT -1' FROM pg_database WHERE datname = 'app' AND datconnlimit >= 0
  UNION ALL SELECT 2, 'ALTER DATABASE app ALLOW_CONNECTIONS true' FROM pg_database WHERE datname = 'app' AND NOT datallowconn
  UNION ALL SELECT 2, 'GRANT CONNECT ON DATABASE app TO app' FROM pg_database
  WHERE datname = 'app' AND NOT has_database_privilege('app', oid, 'connect')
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

# reassign_objects gives app the objects of revoked logins in the database with an OID.
# Consumers control the settings of their databases, so this session overrides every one.
# They also choose the name, which \connect could take for a connection string.
reassign_objects() {
  run_sql writ-drop-roles "$1" <<'SQL'
SET search_path = pg_catalog, pg_temp;
SET lock_timeout = '200ms';
SELECT string_agg(format('-c %s=%s', name, regexp_replace(setting, '[\s\\]', '\\\&', 'g')), ' ') || ' -c role=postgres' AS options,
  ARRAY(SELECT oid FROM unused) AS roles
FROM pg_settings WHERE context = 'user' AND name !~ '^transaction_(isolation|read_only|deferrable)' \gset
SELECT datname FROM pg_database WHERE oid = :'argument' \gset
\setenv PGOPTIONS :options
\setenv PGDATABASE :datname
\connect -reuse-previous=off
\set ON_ERROR_STOP off
SELECT format('REASSIGN OWNED BY %1$I TO app; DROP OWNED BY %1$I', rolname) FROM pg_roles WHERE oid = ANY (:'roles') \gexec
SQL
}

# drop_roles drops revoked logins and keeps their objects. While a role cannot be
# dropped, app inherits its privileges.
drop_roles() {
  [ -s /tmp/revoked ] || return 0
  run_sql writ-drop-roles <<'SQL' || return
-- Any database serves for shared objects, whose dbid is 0.
COPY (
  SELECT DISTINCT d.oid FROM pg_shdepend JOIN pg_database d ON d.oid = dbid OR (dbid = 0 AND datname = current_database())
  WHERE datallowconn AND refobjid IN (SELECT oid FROM unused)
) TO '/tmp/owning';
SQL

  for database in $(cat /tmp/owning); do
    reassign_objects "$database" || :
  done

  run_sql writ-drop-roles <<'SQL'
SET lock_timeout = '200ms';
\set ON_ERROR_STOP off
SELECT format('DROP ROLE %I', rolname) FROM unused \gexec
SELECT format('REVOKE app FROM %1$I; GRANT %1$I TO app', rolname) FROM unused WHERE pg_has_role(oid, 'app', 'member') \gexec
SELECT pg_sleep(3) FROM unused LIMIT 1;
SQL
}

libraries=
prepare_databases
find_libraries
if [ -n "$WRIT_EXTENSIONS" ]; then
  create_extensions app
  # A new database is a copy of template1.
  create_extensions template1
fi

for task in end_sessions sync_roles drop_roles; do
  while sleep 1; do $task || :; done &
done
exec postgres -k /tmp -c listen_addresses='*' -c jit=off -c hba_file=/tmp/pg_hba.conf -c max_connections=120 \
  -c authentication_timeout=5s -c shared_preload_libraries="$libraries"
