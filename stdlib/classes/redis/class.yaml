# The scripts use only the shell, coreutils or BusyBox, and the server's programs.
title: Redis
image: redis:7.4.11-bookworm
formerImages: ["redis:7"]
versions: {image: "redis:${version}"}
ids: {uid: 999, gid: 999}
alpineIDs: {uid: 999, gid: 1000}
port: 6379
memory: 64Mi
binding:
  # Spring Cloud Bindings reads a user name only from url.
  templates: {url: "${uri}"}
# Redis loads a snapshot as the beginning of an append-only file.
dumpPath: /data/appendonly.aof
