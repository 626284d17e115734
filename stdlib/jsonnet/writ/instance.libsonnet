// Named instances of classes, and the migrations of their apps.

local c = import 'check.libsonnet';

local pick(v, fields) = { [f]: v[f] for f in fields if f in v };

// inherited are the options that a migration takes from its app.
local inherited = [
  'namespace', 'image', 'env', 'envFrom', 'resources', 'container', 'config', 'configDir', 'mounts',
  'dependencies', 'sidecars', 'initContainers', 'securityContext', 'podSecurity', 'rbac', 'pod', 'gracePeriod',
];

local hasOwnInstance(d) = 'class' in d && !('use' in d || 'offer' in d) && pick(d, ['instance']) != { instance: 'shared' };

{
  check:: c.record({
    namespace: c.name,
    class: c.name,
    version: c.string,
    image: c.image,
    params: c.object,
    deletionPolicy: c.oneOf(['retain', 'delete']),
    labels: c.stringMap,
  }, ['class']),

  document(name, s):: {
    apiVersion: 'writ.dev/v1alpha1',
    kind: 'ServiceInstance',
    metadata: { name: name } + std.prune(pick(s, ['namespace', 'labels'])),
    spec: pick(s, ['class', 'version', 'image', 'params', 'deletionPolicy']),
  },

  // reference checks the option use of a dependency.
  reference(at, v)::
    if std.isString(v) then c.name(at, v)
    else if std.isObject(v) && 'instance' in v then v
    else c.fail(at, 'must be the result of writ.instance, or the name of an instance, not ' + c.show(v)),

  // target adds a checked reference to the other fields of a Dependency's target.
  target(at, fields, meta)::
    local document = fields.use.instance;
    local namespace = pick(document.metadata, ['namespace']);
    if !('use' in fields) || std.isString(fields.use) then fields
    else if namespace != {} && namespace != pick(meta, ['namespace']) then
      c.fail(at, 'the instance serves only the namespace %s, so set that namespace here too' % namespace.namespace)
    else { class: document.spec.class } + fields { use: document.metadata.name },

  migration:: c.record({
    command(at, v): if v == [] then c.fail(at, 'must not be empty') else c.list(c.string)(at, v),
    retries: c.count,
    timeout: c.seconds,
  }, ['command']),

  // migrationSpec returns the spec of the job that migrates for an app with a checked spec.
  migrationSpec(at, name, s)::
    local app = { dependencies: {}, labels: {} } + s;
    local unshared = [d for d in std.objectFields(app.dependencies) if hasOwnInstance(app.dependencies[d])];
    if unshared == [] then { configDir: '/etc/' + name, labels: app.labels } + pick(s, inherited) + s.migrate
    else c.fail(at, "migrate would not get the instance of dependencies.%s: declare writ.instance('%s-%s', { class: '%s' }), and refer to it with use"
                    % [unshared[0], name, unshared[0], app.dependencies[unshared[0]].class]),
}
