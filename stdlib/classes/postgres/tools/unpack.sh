pg_restore --no-tablespaces -f -
cat >/dev/null
