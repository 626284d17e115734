[ $# -gt 0 ] || set -- redis-cli
[ "$1" = redis-cli ] || exec "$@"

shift
connect "$@"
