local writ = import 'writ.libsonnet';

function(replicas) {
  // web is an application: pods that run an image, and a Service in front of them.
  web: writ.app('web', {
    image: 'writ.local/hello:1',  // a placeholder that only writ up provides
    replicas: std.parseInt(replicas),
    ports: { http: { port: 8080, public: true } },
    probes: { http: { path: '/healthz' } },
    // Declare what web connects to; all other connections are denied.
    // dependencies: { store: { service: 'store:6379' } },
  }),
}
