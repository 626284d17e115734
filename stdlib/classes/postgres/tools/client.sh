# libpq reads a URI only from an argument, so other programs get its parts as variables.
server=${address%%[/?]*}
case $server in *:*[0-9]) export PGPORT="${server##*:}"; server=${server%:*} ;; esac
export PGHOST="$server"
path=${address%%\?*}
case $path in */?*) export PGDATABASE="$(decode_percent "${path#*/}")" ;; esac
case $address in *[?\&]sslmode=*) mode=${address#*[?&]sslmode=}; export PGSSLMODE="${mode%%&*}" ;; esac

[ $# -gt 0 ] || set -- psql -v ON_ERROR_STOP=1 -d "$database"
exec "$@"
