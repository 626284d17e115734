pg_restore --no-tablespaces -f -
