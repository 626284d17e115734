consumers=/var/run/secrets/writ.dev/consumers

# create_data fills /data/new from a restored dump, or else with an empty server.
create_data() {
  rm -rf /data/new
  mkdir -m 700 /data/new

  if [ -e /data/backup.xb ]; then
    mbstream -x -C /data/new </data/backup.xb
    mariadb-backup --no-defaults --prepare --target-dir=/data/new
  else
    # Without --force, it fails unless the host's name resolves.
    mariadb-install-db --no-defaults --force --datadir=/data/new --tmpdir=/tmp --auth-root-authentication-method=normal \
      --skip-test-db --skip-name-resolve >/tmp/install.log || { cat /tmp/install.log >&2; exit 1; }
  fi

  sync /data/new /data/new/* /data/new/*/*
}

# hash_password prints the mysql_native_password verifier of its argument, which
# every client supports. The password itself never reaches the server or a program's arguments.
hash_password() {
  printf %s "$1" | sha1sum | cut -c 1-40 | tr a-f A-F | basenc --base16 -d | sha1sum | cut -c 1-40 | tr a-f A-F
}

# list_logins prints a JSON object with the verifier of each login. An empty
# verifier leaves a login as it is.
list_logins() {
  separator=
  printf '{'
  for file in $consumers/writ_*; do
    login=${file##*/}
    case $login in *[!a-z0-9_]*) continue ;; esac

    verifier=
    if password=$(cat "$file") && [ -n "$password" ]; then
      verifier="*$(hash_password "$password")"
    fi
    printf '%s"%s": "%s"' "$separator" "$login" "$verifier"
    separator=,
  done
  printf '}'
}

# A revoked login is locked and never dropped, because views, triggers, routines and
# events run with the rights of the account that defined them.
sync_block=$(cat <<'SQL'
BEGIN NOT ATOMIC
  DECLARE failure TEXT;
  DECLARE is_blocked BOOL DEFAULT FALSE;
  DECLARE CONTINUE HANDLER FOR 1094 BEGIN END; -- The session has already ended.
  DECLARE CONTINUE HANDLER FOR 1205 SET failure = 'lock wait timeout', is_blocked = TRUE;
  DECLARE CONTINUE HANDLER FOR SQLEXCEPTION GET DIAGNOSTICS CONDITION 1 failure = MESSAGE_TEXT;

  FOR revoked IN (
    SELECT user FROM global_priv
    WHERE user RLIKE '^writ_' AND NOT JSON_EXISTS(@logins, CONCAT('$.', user))
      AND NOT JSON_CONTAINS(priv, 'true', '$.account_locked') <=> 1
  ) DO
    IF NOT is_blocked THEN
      EXECUTE IMMEDIATE CONCAT('ALTER USER ', revoked.user, ' ACCOUNT LOCK');
    END IF;
  END FOR;

  -- KILL USER and the process list would take a session that runs a trigger or a
  -- routine for one of its definer.
  FOR stale IN (
    SELECT processlist_id AS id FROM performance_schema.threads
    WHERE name = 'thread/sql/one_connection' AND processlist_user RLIKE '^writ_'
      AND NOT JSON_EXISTS(@logins, CONCAT('$.', processlist_user))
  ) DO
    EXECUTE IMMEDIATE CONCAT('KILL CONNECTION ', stale.id);
  END FOR;

  FOR missing IN (
    SELECT login, JSON_VALUE(@logins, CONCAT('$.', login)) AS verifier
    FROM JSON_TABLE(JSON_KEYS(@logins), '$[*]' COLUMNS (login VARCHAR(128) PATH '$')) logins
    HAVING verifier <> '' AND NOT EXISTS (
      SELECT 1 FROM global_priv
      WHERE BINARY user = login AND BINARY JSON_VALUE(priv, '$.authentication_string') = verifier
        AND NOT JSON_CONTAINS(priv, 'true', '$.account_locked') <=> 1)
  ) DO
    IF NOT is_blocked THEN
      IF NOT EXISTS (SELECT 1 FROM information_schema.schemata WHERE schema_name = 'app') THEN
        CREATE DATABASE app;
      END IF;
      EXECUTE IMMEDIATE CONCAT('CREATE USER IF NOT EXISTS ', missing.login, ' ACCOUNT LOCK');
      EXECUTE IMMEDIATE CONCAT('GRANT ALL ON app.* TO ', missing.login);
      -- Before MariaDB 11.3, a dump needs this to read the routines of other logins.
      EXECUTE IMMEDIATE CONCAT('GRANT SELECT ON mysql.proc TO ', missing.login);
    END IF;
    IF EXISTS (SELECT 1 FROM db WHERE BINARY user = missing.login) AND NOT is_blocked THEN
      EXECUTE IMMEDIATE CONCAT('ALTER USER ', missing.login, ' IDENTIFIED BY PASSWORD ', QUOTE(missing.verifier),
        ' WITH MAX_USER_CONNECTIONS 100 ACCOUNT UNLOCK');
    END IF;
  END FOR;

  -- Consumers cannot lock the accounts, but they can hold up a dump that does.
  IF is_blocked THEN
    KILL CONNECTION USER dump;
  END IF;

  SELECT IFNULL(CONCAT('sync logins: ', failure), 'synced');
END
SQL
)

# print_statements prints the statements that apply the logins, once a second.
print_statements() {
  echo 'DELIMITER //'
  echo 'SET lock_wait_timeout = 3 //'
  # Events start only now, because one that is due can deadlock with mariadb-upgrade.
  echo 'SET GLOBAL event_scheduler = ON //'

  applied=
  while :; do
    files=$(sha256sum $consumers/* 2>&1) || :
    if [ "$files" != "$applied" ]; then
      printf "SET @logins = '%s' //\n" "$(list_logins)" || return
      applied=$files
    fi
    printf '%s //\n' "$sync_block" || return
    sleep 1
  done
}

# sync_logins keeps one session, so that it needs no free connection later.
sync_logins() {
  print_statements |
    mariadb --no-defaults --socket=/tmp/mysql.sock --user=root --skip-ssl --skip-reconnect \
      --default-character-set=utf8mb4 --batch --unbuffered --skip-column-names mysql |
    while read -r result; do
      if [ "$result" != synced ]; then
        echo "$result" >&2
      elif [ ! -e /tmp/ready ]; then
        touch /tmp/ready
      fi
    done
}

manage_server() {
  until [ -S /tmp/mysql.sock ]; do
    sleep 0.2
  done

  # This does nothing unless the data is from a dump or an older release.
  until mariadb-upgrade --no-defaults --socket=/tmp/mysql.sock --user=root --skip-ssl --silent; do
    echo 'mariadb-upgrade failed, so the instance is not ready; trying again' >&2
    sleep 2
  done

  while :; do
    sync_logins || :
    sleep 1
  done
}

# As the container's first process, the shell would otherwise ignore the signal.
trap 'exit 0' TERM INT
rm -f /tmp/ready /tmp/mysql.sock

if [ ! -d /data/mysql ]; then
  create_data
  mv /data/new /data/mysql
  sync /data
fi
rm -f /data/backup.xb

# The server runs this before it accepts a connection. It locks all logins, because
# some may have been revoked meanwhile. Without name resolution, only the socket
# reaches the accounts at localhost.
cat >/tmp/init.sql <<'SQL'
DELETE FROM mysql.global_priv WHERE user = '' OR user = 'root' AND host <> 'localhost';
DELETE FROM mysql.db WHERE user = '';
DELETE FROM mysql.proxies_priv WHERE host <> 'localhost';
UPDATE mysql.global_priv SET priv = JSON_SET(priv, '$.account_locked', TRUE) WHERE user RLIKE '^writ_';
FLUSH PRIVILEGES;
CREATE DATABASE IF NOT EXISTS app;
CREATE USER IF NOT EXISTS dump@localhost;
GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR, CONNECTION ADMIN ON *.* TO dump@localhost;
SQL

# A row without a user applies to every login, and only the most specific row for a
# database counts. The rows without privileges therefore close the server's own databases.
if [ "$WRIT_CREATE_DATABASES" = true ]; then
  cat >>/tmp/init.sql <<'SQL'
INSERT INTO mysql.db (host, user, db) VALUES
  ('%', '', 'mysql'), ('%', '', 'sys'), ('%', '', 'performance_schema');
INSERT INTO mysql.db SET host = '%', user = '', db = '%',
  select_priv = 'Y', insert_priv = 'Y', update_priv = 'Y', delete_priv = 'Y', delete_history_priv = 'Y',
  create_priv = 'Y', alter_priv = 'Y', drop_priv = 'Y', index_priv = 'Y', references_priv = 'Y',
  create_tmp_table_priv = 'Y', lock_tables_priv = 'Y', create_view_priv = 'Y', show_view_priv = 'Y',
  create_routine_priv = 'Y', alter_routine_priv = 'Y', execute_priv = 'Y', event_priv = 'Y', trigger_priv = 'Y';
FLUSH PRIVILEGES;
SQL
fi

manage_server &

# The performance schema serves only to list sessions; its other tables get no memory.
exec mariadbd --no-defaults --datadir=/data/mysql --tmpdir=/tmp --pid-file=/tmp/mysql.pid --init-file=/tmp/init.sql \
  --socket=/tmp/mysql.sock --port=3306 --skip-name-resolve --max-connections=220 --connect-timeout=5 --log-warnings=1 \
  --character-set-server=utf8mb4 --event-scheduler=OFF \
  --innodb-flush-log-at-trx-commit=1 --innodb-doublewrite=ON \
  --performance-schema=ON --performance-schema-max-thread-instances=1000 --performance-schema-instrument=%=OFF \
  --performance-schema-accounts-size=0 --performance-schema-hosts-size=0 --performance-schema-users-size=0 \
  --performance-schema-digests-size=0 --performance-schema-session-connect-attrs-size=0 \
  --performance-schema-max-statement-stack=1 \
  --performance-schema-events-waits-history-size=0 --performance-schema-events-waits-history-long-size=0 \
  --performance-schema-events-stages-history-size=0 --performance-schema-events-stages-history-long-size=0 \
  --performance-schema-events-statements-history-size=0 --performance-schema-events-statements-history-long-size=0 \
  --performance-schema-events-transactions-history-size=0 --performance-schema-events-transactions-history-long-size=0
