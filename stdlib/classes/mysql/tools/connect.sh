server=${address%%/*}
database=${address#*/}
database=$(decode_percent "${database%%\?*}")
options=$(printf %s "${address#"${address%%\?*}"}" | tr A-Z a-z)
case $server in *:*[0-9]) ;; *) server=$server:3306 ;; esac
case $options in *=verify* | *tls=true*) verify=1 ;; *) verify=0 ;; esac
export MYSQL_PWD="$password"

connect() {
  program=$1
  shift
  "$program" --no-defaults --protocol=tcp --host="${server%:*}" --port="${server##*:}" --user="$username" \
    --ssl-verify-server-cert=$verify --default-character-set=utf8mb4 --max-allowed-packet=1G "$@" -- "$database"
}

run_sql() {
  connect mariadb --batch --raw --skip-column-names --skip-reconnect --connect-timeout=5 "$@"
}

is_loading() {
  [ -n "$(run_sql -e "SHOW TABLES LIKE 'writ_unfinished_load'")" ]
}
