# MySQL cannot roll back a CREATE, so a failed load drops what it has made.
list_objects() {
  run_sql <<'SQL'
SELECT CONCAT(kind, ' `', REPLACE(name, '`', '``'), '`') FROM (
  SELECT IF(table_type = 'VIEW', 'VIEW', 'TABLE') AS kind, table_name AS name FROM information_schema.tables WHERE table_schema = DATABASE()
  UNION ALL SELECT routine_type, routine_name FROM information_schema.routines WHERE routine_schema = DATABASE()
  UNION ALL SELECT 'EVENT', event_name FROM information_schema.events WHERE event_schema = DATABASE()
) objects ORDER BY name = 'writ_unfinished_load', name;
SQL
}

drop_objects() {
  list_objects >/tmp/objects || return
  while read -r object; do
    printf 'DROP %s;\n' "$object"
  done </tmp/objects | run_sql --init-command='SET foreign_key_checks = 0'
}

# An interrupted load may still be undoing its changes.
for attempt in $(seq 30); do
  is_loading || break
  sleep 1
done

list_objects >/tmp/objects
if [ -s /tmp/objects ]; then
  echo "the database already has tables or routines, such as $(head -n 5 /tmp/objects | paste -s -d ,); load into a new instance, or drop them first" >&2
  exit 1
fi

# Of two loads at once, only one can create this table.
run_sql -e 'CREATE TABLE writ_unfinished_load (id INT PRIMARY KEY)'
if { cat && printf '\nDELIMITER ;\nCOMMIT;\n'; } | run_sql --binary-mode --comments --local-infile=0 >/dev/null &&
  sh -c "$WRIT_CONFIRM" && run_sql -e 'DROP TABLE writ_unfinished_load'; then
  exit 0
fi

for attempt in $(seq 20); do
  if drop_objects 2>/tmp/drop.log; then
    exit 1
  fi
  sleep 2
done
echo "a part of the dump remains; drop its tables before the next load: $(cat /tmp/drop.log)" >&2
exit 1
