// Main, sidecar and init containers.

local c = import 'check.libsonnet';
local envOrder = import 'env_order.libsonnet';
local override = import 'override.libsonnet';
local probe = import 'probe.libsonnet';
local volume = import 'volume.libsonnet';

local keyRef = c.record({ name: c.objectName, key: c.fileName, optional: c.boolean }, ['name', 'key']);

local sources = { secret: keyRef, configMap: keyRef, field: c.string };

local envVar(at, v) =
  if std.isString(v) then v
  else if !std.isObject(v) then
    c.fail(at, 'a value of env is a string, or one of {secret: {name, key}}, {configMap: {name, key}} and {field: path}, not %s; put numbers in quotes' % c.show(v))
  else c.oneWay(c.record(sources), std.objectFields(sources))(at, v);

local envFrom = c.oneWay(c.record({
  secret: c.objectName,
  configMap: c.objectName,
  prefix: c.envName,
  optional: c.boolean,
}), ['secret', 'configMap']);

// written are the API's forms.
local written = {
  env(name, v): { name: name } + (
    if std.isString(v) then { value: v }
    else if std.objectHas(v, 'secret') then { valueFrom: { secretKeyRef: v.secret } }
    else if std.objectHas(v, 'configMap') then { valueFrom: { configMapKeyRef: v.configMap } }
    else { valueFrom: { fieldRef: { fieldPath: v.field } } }
  ),
  envFrom(v):
    local ref(name) = { name: name, [if std.objectHas(v, 'optional') then 'optional']: v.optional };
    {
      [if std.objectHas(v, 'secret') then 'secretRef']: ref(v.secret),
      [if std.objectHas(v, 'configMap') then 'configMapRef']: ref(v.configMap),
      [if std.objectHas(v, 'prefix') then 'prefix']: v.prefix,
    },
};

{
  // fields are those that all containers share.
  fields:: {
    image: c.image,
    command: c.list(c.string),
    args: c.list(c.string),
    env: c.map(c.envName, envVar),
    envFrom: c.list(envFrom),
    resources: c.record({ requests: c.map(c.resourceName, c.quantity), limits: c.map(c.resourceName, c.quantity) }),
    container: c.object,
  },

  local mounts = c.map(c.name, volume.mountPoint),
  sidecar:: c.record($.fields { mounts: mounts, probes: probe.check([]) }, ['image']),
  init:: c.record($.fields { mounts: mounts, name: c.name }, ['name', 'image']),

  // of converts a validated spec, and adds fields.
  of(s, fields)::
    local has(f) = if f in s then f;
    local some(f) = if f in s && std.length(s[f]) > 0 then f;
    override.extend({
      image: s.image,
      [has('command')]: s.command,
      [has('args')]: s.args,
      [has('resources')]: s.resources,
      [some('env')]: [written.env(e, s.env[e]) for e in envOrder.listNames(s.env)],
      [some('envFrom')]: std.map(written.envFrom, s.envFrom),
    } + fields + (if 'probes' in s then probe.container(s.probes) else {}), s, 'container'),

  // auxiliary converts a sidecar or init container.
  auxiliary(s, fields)::
    $.of(s, fields { [if 'mounts' in s && std.length(s.mounts) > 0 then 'volumeMounts']: volume.mounts(s.mounts) }),
}
