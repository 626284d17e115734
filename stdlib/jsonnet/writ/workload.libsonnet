// What all workloads have in common: an image, what its container is given,
// and the services that it uses.

local c = import 'check.libsonnet';
local container = import 'container.libsonnet';
local monitor = import 'monitor.libsonnet';
local override = import 'override.libsonnet';
local populate = import 'populate.libsonnet';
local security = import 'security.libsonnet';
local service = import 'service.libsonnet';
local volume = import 'volume.libsonnet';

local sha256 = if 'sha256' in std then std.sha256 else import 'sha256.libsonnet';

// label is of the pods of a workload, and what selects them.
local label = 'app.kubernetes.io/name';

{
  // fields are those that every workload has, with the check of each. spec is
  // the workload's, and ports are its ports by name.
  fields(name, spec={}, ports={}):: container.fields {
    namespace: c.name,
    config: c.map(c.fileName, c.string),
    configDir: c.path,
    configUpdate: c.oneOf(['restart', 'live']),
    mounts: c.map(c.name, volume.mount),
    dependencies: c.map(c.name, service.dependency),
    metrics(at, v): monitor.endpoint(std.objectFields(ports), at, v),
    status(at, v): monitor.status(std.objectFields(ports), spec, at, v),
    alerts: monitor.alerts,
    sidecars: c.map(c.name, container.sidecar),
    initContainers: c.list(container.init),
    securityContext: security.context,
    podSecurity: c.oneOf(['restricted']),
    rbac: security.rbac,
    pod: c.object,
    gracePeriod: c.seconds,
    labels(at, v):
      local labels = c.stringMap(at, v);
      if service.get(labels, label, name) == name then labels
      else c.fail(at + '.' + label, 'must equal the name'),
  },

  // of makes the parts that all workloads are made of. s is a spec that was
  // checked; more is for the container.
  of(kind, name, s, more={})::
    local config = service.get(s, 'config', {});
    local mounts = service.get(s, 'mounts', {});
    local hasConfig = std.length(config) > 0;
    local isLive = service.get(s, 'configUpdate', 'restart') == 'live';
    local hasDigest = hasConfig && !isLive;
    local digest = sha256(std.join('', std.sort(['%s=%s\n' % [f, config[f]] for f in std.objectFields(config)])));
    // In a canary, old and new pods need a ConfigMap each.
    local configName = name + '-config' + (if hasDigest && 'canary' in s then '-' + digest[:10] else '');
    local hasBindings = std.length([d for d in std.objectValues(service.get(s, 'dependencies', {})) if 'class' in d || 'use' in d]) > 0;
    local populated = [m for m in std.objectFields(mounts) if service.get(mounts[m], 'populate', false)];
    local claims = service.get(s, 'volumes', {});
    local context = if 'securityContext' in s then security.container(s.securityContext) else {};
    local secure(pod) = if 'podSecurity' in s then security.restrict(pod) else pod;
    local dependencies = service.get(s, 'dependencies', {});
    {
      local w = self,

      selector:: { [label]: name },
      labels:: service.get(s, 'labels', {}) + w.selector,
      meta(n):: { name: n, [if std.objectHas(s, 'namespace') then 'namespace']: s.namespace, labels: w.labels },

      container:: container.of(s, context + more {
        name: std.strReplace(name, '.', '-'),
        [if hasConfig || std.length(mounts) + std.length(claims) > 0 then 'volumeMounts']:
          (if hasConfig then [{ name: 'config', mountPath: service.get(s, 'configDir', '/etc/' + name), readOnly: true }] else [])
          + volume.mounts(mounts) + volume.mounts(claims),
      }),

      template:: {
        metadata: {
          labels: w.labels,
          [if hasDigest || hasBindings then 'annotations']: {
            [if hasBindings then 'writ.dev/bindings']: 'true',
            [if hasDigest then 'config-digest']: digest,
          },
        },
        spec: secure(override.extend({
          serviceAccountName: name,
          containers: [w.container],
          [if hasConfig || std.length(mounts) > 0 then 'volumes']:
            (if hasConfig then [{ name: 'config', configMap: { name: configName } }] else [])
            + [volume.source(m, mounts[m]) for m in std.objectFields(mounts)],
          [if std.objectHas(s, 'gracePeriod') then 'terminationGracePeriodSeconds']: s.gracePeriod,
          [if 'restart' in s then 'restartPolicy']: s.restart,
          [if 'securityContext' in s && 'fsGroup' in s.securityContext then 'securityContext']: { fsGroup: s.securityContext.fsGroup },
          [if 'sidecars' in s || 'initContainers' in s || populated != [] then 'initContainers']:
            [populate(m, mounts[m], w.container, 'podSecurity' in s) for m in populated]
            + [container.auxiliary(s.sidecars[n], context { name: n, restartPolicy: 'Always' }) for n in std.objectFields(service.get(s, 'sidecars', {}))]
            + [container.auxiliary(i, context { name: i.name }) for i in service.get(s, 'initContainers', [])],
        }, s, 'pod')),
      },

      documents:: {
        serviceAccount: { apiVersion: 'v1', kind: 'ServiceAccount', metadata: w.meta(name) },
        [if hasConfig then 'configMap']: {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: w.meta(configName) + { [if isLive then 'annotations']: { 'writ.dev/config-update': 'live' } },
          data: config,
        },
        [if 'metrics' in s || 'status' in s || 'alerts' in s then 'monitor']: monitor.document(w.meta(name), { kind: kind, name: name }, s),
      } + service.edges({ kind: kind, name: name }, name, w.meta, dependencies) + (
        if 'rbac' in s then security.documents(s.rbac, kind, name, w.meta, dependencies) else {}
      ),
    },
}
