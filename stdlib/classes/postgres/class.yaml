# The scripts use only the shell, coreutils or BusyBox, and the server's programs.
title: Postgres
image: postgres:17.11-trixie
formerImages: ["postgres:17"]
versions:
  image: postgres:${version}-trixie
  # Images with extensions have tags such as 0.8.0-pg17, or the official image's tags.
  patterns: ['[-:]pg([0-9]{2})([-.@][^/]*)?$', '(?:^|/)(?:postgres|postgresql|postgis):([0-9]{2})([^0-9/][^/]*)?$']
ids: {uid: 999, gid: 999}
alpineIDs: {uid: 70, gid: 70}
port: 5432
memory: 64Mi
binding:
  type: postgresql
  uriSuffix: /app?sslmode=disable
  entries: {database: app}
dumpPath: /data/postgres/
params:
- name: createDatabases
  variable: WRIT_CREATE_DATABASES
  schema: {type: boolean, default: false}
- name: extensions
  variable: WRIT_EXTENSIONS
  schema:
    type: array
    items: {type: string, pattern: "^[A-Za-z0-9_][A-Za-z0-9_-]*$", maxLength: 63}
    default: []
