server=${address%%/*}
case $server in *:*[0-9]) ;; *) server=$server:6379 ;; esac
[ -z "$password" ] || export REDISCLI_AUTH="$password"

# connect runs redis-cli, which reads only the password from a variable.
connect() {
  case $address in */[0-9]*) number=${address#*/}; set -- -n "${number%%\?*}" "$@" ;; esac
  case $WRIT_URI in rediss:*) set -- --tls "$@" ;; esac
  [ -z "$username" ] || set -- --user "$username" "$@"
  redis-cli -h "${server%:*}" -p "${server##*:}" "$@"
}

