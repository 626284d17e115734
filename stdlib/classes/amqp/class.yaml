# The script uses only the shell, coreutils or BusyBox, chattr, lsattr, and RabbitMQ 3.10 or later.
# There is no dump, because RabbitMQ cannot export messages while it serves.
title: AMQP
image: rabbitmq:4.2.9
versions:
  image: rabbitmq:${version}
  patterns: ['(?:^|/)rabbitmq:([0-9]+[.][0-9]+)[^/]*$']
  opensOlder: true
ids: {uid: 999, gid: 999}
alpineIDs: {uid: 100, gid: 101}
port: 5672
memory: 256Mi
needsSyncAttribute: true
binding:
  type: amqp
  uriSuffix: /app
  # Spring Cloud Bindings selects a binding by this type. The URI keeps the one above.
  entries: {type: rabbitmq, virtual-host: app}
