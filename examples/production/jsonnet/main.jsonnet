// A web app with PostgreSQL, an Ingress, autoscaling, an external API and an encrypted secret.
// Run `writ vendor` here before using jsonnet or an editor.
local writ = import 'writ.libsonnet';

{
  payments: writ.encryptedSecret('payments', { file: import 'payments.sops.json' }),

  web: writ.app('web', {
    image: 'writ.local/hello:1',  // a placeholder that only writ up provides
    ports: { http: { port: 8080 } },
    probes: { http: { path: '/healthz' } },
    ingress: { host: 'web.localhost', tls: { secret: 'web-tls' } },

    resources: { requests: { cpu: '100m', memory: '64Mi' } },
    autoscale: { min: 2, max: 10, cpu: 70 },
    disruptionBudget: { maxUnavailable: 1 },
    securityContext: { runAsNonRoot: true, runAsUser: 1000, readOnlyRootFilesystem: true },

    env: { PAYMENTS_TOKEN: $.payments.ref.token },
    dependencies: {
      db: { use: $.database },  // the credentials appear in /bindings/db
      payments: { service: 'api.pay.example:443' },
    },
  }),

  database: writ.instance('web-db', { class: 'postgres' }),
  postgres: writ.blueprint.postgres(),
}
