// Ingresses.

local c = import 'check.libsonnet';

{
  // check validates the Ingress of an app whose ports have the known names.
  check(known):: function(at, v)
    c.record({
      name: c.objectName,
      host: c.string,
      aliases: c.strings,
      path: c.urlPath,
      port(at, v): if std.member(known, c.string(at, v)) then v else c.fail(at, 'no port is named %s; ports has [%s]' % [v, std.join(', ', known)]),
      class: c.objectName,
      tls(at, v): c.record({ issuer: c.objectName, secret: c.objectName }, if 'issuer' in c.object(at, v) then [] else ['secret'])(at, v),
      annotations: c.stringMap,
    }, ['host'])(at, { aliases: [], path: '/', port: 'http' } + c.object(at, v)),

  // document routes to the Service whose metadata is meta.
  document(meta, s)::
    local hosts = [s.host] + s.aliases;
    local path = { path: s.path, pathType: 'Prefix', backend: { service: { name: meta.name, port: { name: s.port } } } };
    local name = std.get(s, 'name', meta.name);
    local hasIssuer = 'tls' in s && 'issuer' in s.tls;
    local issuer = { [if hasIssuer then 'annotations']+: { 'cert-manager.io/cluster-issuer': s.tls.issuer } };
    {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'Ingress',
      // The null is not rendered. It marks the Ingresses that a Gateway's route may replace.
      status: null,
      metadata: meta + { [f]: s[f] for f in ['name', 'annotations'] if f in s } + issuer,
      spec: {
        [if 'class' in s then 'ingressClassName']: s.class,
        [if 'tls' in s then 'tls']: [{ hosts: [h for h in hosts if h != ''], secretName: std.get(s.tls, 'secret', name + '-tls') }],
        rules: [{ [if h != '' then 'host']: h, http: { paths: [path] } } for h in hosts],
      },
    },
}
