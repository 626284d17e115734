# The clients read the login from this file. The password stays in MYSQL_PWD.
printf '%s\n' '[client]' protocol=tcp "host=${server%:*}" "port=${server##*:}" "user=$username" \
  "ssl-verify-server-cert=$verify" default-character-set=utf8mb4 '[mysql]' "database=$database" >"$HOME/.my.cnf"

[ $# -gt 0 ] || set -- mariadb
exec "$@"
