// Metrics, status messages and alerts.

local c = import 'check.libsonnet';

local port(known) = function(at, v)
  if c.isWhole(v, 1, 65535) then v
  else if !std.isString(v) || !c.isPortName(v) then c.fail(at, 'must be a name of ports, or a number from 1 to 65535, not ' + c.show(v))
  else if std.member(known, v) then v
  else c.fail(at, 'no port is named %s; use a number, or one of ports: [%s]' % [v, std.join(', ', known)]);

local alert = c.record({
  expr: c.string,
  'for': c.string,
  severity: c.oneOf(['critical', 'warning', 'info']),
  summary: c.string,
  disabled: c.boolean,
});

{
  // endpoint checks the metrics or status of pods whose ports have the known names.
  endpoint(known, at, v):: c.record({ port: port(known), path: c.urlPath }, ['port'])(at, v),

  // status is endpoint with the default port of a workload's spec.
  status(known, spec, at, v)::
    $.endpoint(known, at, { port: if std.objectHas(spec, 'metrics') then spec.metrics.port else 'http' } + c.object(at, v)),

  // alerts returns v itself, which keeps the source position of each alert.
  alerts(at, v):: if std.manifestJsonMinified(c.map(c.string, alert)(at, v)) != '' then v,

  document(meta, workload, s):: {
    apiVersion: 'writ.dev/v1alpha1',
    kind: 'Monitor',
    metadata: meta,
    spec: { workload: workload } + { [f]: s[f] for f in ['metrics', 'status', 'alerts'] if f in s },
  },
}
