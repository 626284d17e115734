# The scripts use only the shell, coreutils and MariaDB's programs, 10.11 or later.
title: MySQL
image: mariadb:11.8.8-noble
versions:
  image: mariadb:${version}
  patterns: ['(?:^|/)mariadb:([0-9]+[.][0-9]+)[^/]*$']
  opensOlder: true
ids: {uid: 999, gid: 999}
port: 3306
memory: 256Mi
binding:
  type: mysql
  uriSuffix: /app
  entries: {database: app}
# start.sh unpacks this file when the volume has no data directory.
dumpPath: /data/backup.xb
params:
- name: createDatabases
  variable: WRIT_CREATE_DATABASES
  schema: {type: boolean, default: false}
