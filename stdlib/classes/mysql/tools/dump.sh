if is_loading; then
  echo 'the database has the table writ_unfinished_load, so it holds only a part of a load' >&2
  exit 1
fi
connect mariadb-dump --single-transaction --routines --events --hex-blob --no-tablespaces
