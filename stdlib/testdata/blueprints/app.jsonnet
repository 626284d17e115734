local writ = import 'writ.libsonnet';
{
  postgres: writ.blueprint.postgres(),
  redis: writ.blueprint.redis('redis:8'),
  mysql: writ.blueprint.mysql(),
  amqp: writ.blueprint.amqp(),
  s3: writ.blueprint.s3(),
  operator: writ.blueprint.cloudNativePG(),
  web: writ.worker('web', {
    image: 'web:1',
    dependencies: {
      own: { class: 'postgres', params: { storage: '5Gi' }, deletionPolicy: 'delete', start: 'ready' },
      common: { class: 'redis', instance: 'shared', key: 'sessions' },
      blog: { class: 'mysql' },
      tasks: { class: 'amqp' },
      uploads: { class: 's3' },
      main: { class: 'postgres', env: { DATABASE_URL: 'uri' }, rotate: '1' },
      ledger: { class: 'postgres', offer: { namespace: 'bank', name: 'ledger' } },
      near: { class: 'redis', instance: 'any', where: { region: 'eu' } },
    },
  }),
}
