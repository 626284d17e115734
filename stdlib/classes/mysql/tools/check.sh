version=$(run_sql -e 'SELECT version()')
case $options in *=require* | *ssl=true* | *tls=skip-verify*)
  if [ -z "$(run_sql -e "SHOW STATUS LIKE 'Ssl_cipher'" | cut -f 2)" ]; then
    echo 'the URI requires TLS, which the server does not offer' >&2
    exit 1
  fi
esac
printf '%s/%s, version %s\n' "$server" "$database" "$version"
