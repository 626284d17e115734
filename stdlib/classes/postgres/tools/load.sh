begin=$(cat <<'SQL'
BEGIN ISOLATION LEVEL READ COMMITTED;
SET statement_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_min_messages = warning;
-- A second load waits here, and then sees the tables of the first.
SELECT pg_advisory_xact_lock(hashtext('writ load'));
DO $do$
DECLARE
  tables text[] := ARRAY(
    SELECT c.oid::regclass::text FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND nspname !~ '^(pg_|information_schema$)'
      AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e')
    ORDER BY 1 LIMIT 5);
BEGIN
  IF tables <> '{}' THEN
    RAISE 'the database already has tables, such as %; load into a new instance, or drop them first', array_to_string(tables, ', ');
  END IF;
END $do$
SQL
)

# Without the COMMIT, the server undoes everything. The SELECT fails in an aborted transaction.
print_statements() {
  cat && sh -c "$WRIT_CONFIRM" &&
    printf '\n%s' '\set ON_ERROR_STOP on' 'SELECT 1;' 'COMMIT;' '\echo writ-committed'
}

result=$(print_statements | PGCLIENTENCODING=UTF8 psql -Xwq -o /dev/null -v ON_ERROR_STOP=1 -d "$database" -c "$begin" -f - 2>/tmp/load.log) || :
cat /tmp/load.log >&2
case $result in *writ-committed) exit 0 ;; esac

case $(cat /tmp/load.log) in
  *'extension "'* | *'extension control file'*)
    echo "List the extension in the instance's params.extensions, with an image that has it. On another server, its administrator creates it." >&2 ;;
  *'No space left'* | *'quota exceeded'*)
    echo "The server's volume is full: raise the instance's params.storage." >&2 ;;
  *'onnection to server was lost'* | *'server closed the connection'*)
    echo "The server has stopped, as it does if its volume is full: read its log." >&2 ;;
esac
exit 1
