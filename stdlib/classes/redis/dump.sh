export REDISCLI_AUTH=$(cat /tmp/auth)
trap 'rm -f /tmp/dump.rdb' EXIT
redis-cli -s /tmp/redis.sock --user writ --rdb /tmp/dump.rdb >&2
cat /tmp/dump.rdb
