version=$(psql -XwAt -d "$database" -c 'SHOW server_version')
printf '%s, PostgreSQL %s\n' "${address%%\?*}" "$version"
