// Writ's standard library for Jsonnet: turns short descriptions of applications
// into their documents. The CUE equivalent is writ.dev/app, which renders the
// same documents.
//
//   local writ = import 'writ.libsonnet';
//   {
//     web: writ.app('web', {
//       image: 'web@sha256:…',
//       ports: { http: { port: 8080, public: true } },
//       dependencies: { api: { service: 'api:8080' } },
//       probes: { http: { path: '/healthz' } },
//     }),
//   }
//
// The result of a function has a field for each document, such as deployment or
// dependency-NAME: use +: to set fields that the spec does not cover. Each spec
// has the fields of the CUE definition of the same name.

local canary = import 'writ/canary.libsonnet';
local c = import 'writ/check.libsonnet';
local ingress = import 'writ/ingress.libsonnet';
local instance = import 'writ/instance.libsonnet';
local override = import 'writ/override.libsonnet';
local probe = import 'writ/probe.libsonnet';
local scaling = import 'writ/scaling.libsonnet';
local service = import 'writ/service.libsonnet';
local volume = import 'writ/volume.libsonnet';
local workload = import 'writ/workload.libsonnet';

// checked is documents whose spec is looked at as a whole before any of them is
// there, so that a mistake is reported at the call that made it. What is hidden
// can be had before: two apps may use each other's address.
local checked(at, spec, documents) =
  local valid = std.manifestJsonMinified(spec) != '';
  { [f]: if valid then documents[f] for f in std.objectFields(documents) } + override.guard(at, documents);

local taskDefaults = { retries: 3, restart: 'Never' };
local taskFields(name, spec) = workload.fields(name, spec) {
  retries: c.count,
  timeout: c.seconds,
  completions: c.count,
  parallelism: c.count,
  restart: c.oneOf(['Never', 'OnFailure']),
  tier: c.oneOf(['batch']),
};

// task is the spec of a job.
local task(s, template) = {
  backoffLimit: s.retries,
  [if std.objectHas(s, 'timeout') then 'activeDeadlineSeconds']: s.timeout,
  [if std.objectHas(s, 'completions') then 'completions']: s.completions,
  [if std.objectHas(s, 'parallelism') then 'parallelism']: s.parallelism,
  template: if std.objectHas(s, 'tier') then template { metadata+: { annotations+: { 'writ.dev/tier': s.tier } } } else template,
};

// jobDocuments makes the documents of a job from a checked spec.
local jobDocuments(at, name, given) =
  local s = taskDefaults + given;
  local named = c.workloadName(at + '.name', name);
  local w = workload.of('Job', named, s);
  w.documents { job: { apiVersion: 'batch/v1', kind: 'Job', metadata: w.meta(named), spec: task(s, w.template) } };

// serviceName returns the name of an app's Service.
local serviceName(name, s) = service.get(service.get(s, 'compat', {}), 'service', name);

// replicated makes a Deployment or StatefulSet of pods that listen on ports.
local replicated(at, kind, name, given, ports) =
  local s = { replicas: 1 } + given;
  local stateful = kind == 'StatefulSet';
  workload.of(kind, name, s, {
    [if std.length(ports) > 0 then 'ports']: [
      { name: p, containerPort: ports[p].target, protocol: ports[p].protocol }
      for p in std.objectFields(ports)
    ],
  }) {
    documents+:: {
      [if stateful then 'statefulSet' else 'deployment']: {
        apiVersion: 'apps/v1',
        kind: kind,
        metadata: $.meta(name) + { [if 'canary' in s then 'annotations']: canary.annotations(at, kind, s.canary) },
        spec: {
          [if !('autoscale' in s) && s.replicas != null then 'replicas']: s.replicas,
          selector: { matchLabels: $.selector },
          template: $.template,
          [if stateful then 'serviceName']: serviceName(name, s),
          [if 'volumes' in s && s.volumes != {} then 'volumeClaimTemplates']:
            [{ metadata: { name: v }, spec: volume.claimSpec(s.volumes[v]) } for v in std.objectFields(s.volumes)],
        },
      },
      [if 'autoscale' in s then 'autoscaler']:
        if service.get(given, 'replicas', null) != null then c.fail(at, "autoscale excludes replicas: remove replicas, or set replicas: null to remove a wrapper's default; autoscale.min is the minimum")
        else scaling.autoscaler($.meta(name), kind, s.autoscale),
      [if 'migrate' in s then 'migrate']: jobDocuments(at + '.migrate', name + '-migrate', instance.migrationSpec(at, name, s)) {
        job+: { metadata+: { annotations: { 'helm.sh/hook': 'pre-install,pre-upgrade' } } },
      },
      [if 'disruptionBudget' in s then 'disruptionBudget']: scaling.disruptionBudget($.meta(name), $.selector, s.disruptionBudget),
    },
  };

local replicatedFields(name, spec, ports) = workload.fields(name, spec, ports) {
  replicas(at, v): if v == null then v else c.count(at, v),
  autoscale: scaling.autoscale,
  disruptionBudget: scaling.budget,
  canary: canary.check,
  migrate: instance.migration,
  probes: probe.check(std.objectFields(ports)),
};

// server makes a replicated workload with its Services, Offer and Ingress.
local server(at, kind, name, spec) =
  local stateful = kind == 'StatefulSet';
  local ports = c.map(c.portName, service.port(named=false))(at + '.ports', service.get(c.object(at, spec), 'ports', {}));
  local s = c.record(replicatedFields(name, spec, ports) {
    ports(at, v): ports,
    allPorts: c.boolean,
    aliases: c.list(c.name),
    compat: c.record({ service: c.name }),
    offer: service.offerTerms,
    ingress: ingress.check(std.objectFields(ports)),
    [if stateful then 'volumes']: c.map(c.name, volume.template),
  }, ['image'])(at, spec);
  local w = replicated(at, kind, c.name(at + '.name', name), s, ports);
  local headless = stateful || service.get(s, 'allPorts', false);
  local stable = headless && !stateful;
  local hasService = headless || std.length(ports) > 0;
  local own = serviceName(name, s);
  local services = if hasService then service.services(w.meta(own), w.selector, ports, function(p) p, headless, stable) else {};
  local private = { [p]: { [f]: ports[p][f] for f in std.objectFields(ports[p]) if f != 'nodePort' } + { public: false } for p in std.objectFields(ports) };
  local aliases = {
    ['alias-' + alias]:
      if hasService then service.services(w.meta(alias), w.selector, private, function(p) p, headless, stable).service
      else c.fail(at, 'aliases need ports or allPorts')
    for alias in std.set(service.get(s, 'aliases', []))
  };
  { address:: service.addresses(own, service.get(s, 'namespace', null), ports) }
  + checked(at, s, w.documents + aliases + services {
    [if 'offer' in s then 'offer']: service.offer(w.meta(own), { kind: kind, name: name }, s.offer),
    [if 'ingress' in s then 'ingress']: ingress.document(w.meta(own), s.ingress),
  });

{
  // app is a stateless service: a Deployment, a Service for its ports, and its
  // dependencies. All other connections are denied. The result's hidden field
  // address has each port's address for use in other apps'
  // dependencies: service: web.address.http
  app(name, spec):: server('app ' + std.toString(name), 'Deployment', name, spec),

  // statefulApp is an app whose pods keep their names and volumes: a StatefulSet
  // with a headless Service.
  statefulApp(name, spec):: server('statefulApp ' + std.toString(name), 'StatefulSet', name, spec),

  // worker is a Deployment without a Service: an app without ports.
  worker(name, spec)::
    local at = 'worker ' + std.toString(name);
    local s = c.record(replicatedFields(name, spec, {}), ['image'])(at, spec);
    checked(at, s, replicated(at, 'Deployment', c.workloadName(at + '.name', name), s, {}).documents),

  // job runs pods to completion.
  job(name, spec)::
    local at = 'job ' + std.toString(name);
    local s = c.record(taskFields(name, spec), ['image'])(at, spec);
    checked(at, s, jobDocuments(at, name, s)),

  // cronJob runs a Job on a schedule.
  cronJob(name, spec)::
    local at = 'cronJob ' + std.toString(name);
    local s = taskDefaults { concurrency: 'Forbid', suspend: false } + c.record(taskFields(name, spec) {
      schedule: c.schedule,
      timeZone: c.timeZone,
      concurrency: c.oneOf(['Forbid', 'Allow', 'Replace']),
      startingDeadline: c.seconds,
      suspend: c.boolean,
      keep: c.record({ succeeded: c.count, failed: c.count }),
    }, ['image', 'schedule'])(at, spec);
    local named = c.cronJobName(at + '.name', name);
    local w = workload.of('CronJob', named, s);
    local keep = service.get(s, 'keep', {});
    checked(at, s, w.documents {
      cronJob: {
        apiVersion: 'batch/v1',
        kind: 'CronJob',
        metadata: w.meta(named),
        spec: {
          schedule: s.schedule,
          [if std.objectHas(s, 'timeZone') then 'timeZone']: s.timeZone,
          concurrencyPolicy: s.concurrency,
          [if std.objectHas(s, 'startingDeadline') then 'startingDeadlineSeconds']: s.startingDeadline,
          [if s.suspend then 'suspend']: true,
          [if std.objectHas(keep, 'succeeded') then 'successfulJobsHistoryLimit']: keep.succeeded,
          [if std.objectHas(keep, 'failed') then 'failedJobsHistoryLimit']: keep.failed,
          jobTemplate: { metadata: { labels: w.labels }, spec: task(s, w.template) },
        },
      },
    }),

  // workflow runs steps in dependency order, on request or on a schedule. The result
  // has the document workflow, and each step's documents in steps.NAME.
  workflow(name, spec)::
    (import 'writ/workflow.libsonnet')(name, spec, { defaults: taskDefaults, fields: taskFields, job: task, checked: checked }),

  // config is a ConfigMap that several workloads share. For files of one workload,
  // set that workload's config. The result's hidden field ref has a reference
  // to each key of data: env: { LEVEL: settings.ref.LEVEL }
  config(name, spec)::
    local at = 'config ' + std.toString(name);
    local s = c.record({ namespace: c.name, data: c.map(c.fileName, c.string), labels: c.stringMap })(at, spec);
    local data = service.get(s, 'data', {});
    local labels = service.get(s, 'labels', {});
    local named = c.objectName(at + '.name', name);
    { ref:: { [k]: { configMap: { name: named, key: k } } for k in std.objectFields(data) } }
    + checked(at, s, {
      configMap: {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: {
          name: named,
          [if std.objectHas(s, 'namespace') then 'namespace']: s.namespace,
          [if std.length(labels) > 0 then 'labels']: labels,
        },
        data: data,
      },
    }),

  // instance declares a database, a queue or another instance of a class. Its name
  // identifies its data. Put the result among the documents, and refer to it:
  // dependencies: { db: { use: $.database, env: { DATABASE_URL: 'uri' } } }
  instance(name, spec)::
    local at = 'instance ' + std.toString(name);
    local s = instance.check(at, spec);
    checked(at, s, { instance: instance.document(c.name(at + '.name', name), s) }),

  // claim is a PersistentVolumeClaim. Mount it by name:
  // mounts: { files: { path: '/files', claim: 'uploads' } }
  claim(name, spec)::
    local at = 'claim ' + std.toString(name);
    local s = volume.claim(at, spec);
    checked(at, s, {
      claim: {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: { name: c.objectName(at + '.name', name) } + { [f]: s[f] for f in ['namespace', 'labels'] if f in s },
        spec: volume.claimSpec(s),
      },
    }),

  // secret declares the keys of an existing Secret. It has no values and renders
  // no document: create the Secret separately.
  // The result's field ref has a reference to each key:
  // env: { PASSWORD: db.ref.password }
  // A reference is not text. To use its value in a string, name its variable:
  // env: { PASSWORD: db.ref.password, URL: 'postgres://app:$(PASSWORD)@db/app' }
  secret(name, keys)::
    local at = 'secret ' + std.toString(name);
    local named = c.objectName(at + '.name', name);
    local checkedKeys = c.list(c.fileName)(at + '.keys', keys);
    if std.length(std.set(checkedKeys)) != std.length(checkedKeys) then c.fail(at + '.keys', 'has a duplicate key')
    else { ref: { [k]: { secret: { name: named, key: k } } for k in checkedKeys } },

  // encryptedSecret is a Secret with the values of a SOPS-encrypted file, which plan
  // and apply decrypt: writ.encryptedSecret('db', { file: import 'db.sops.json' })
  // The result's hidden field ref has a reference to each key:
  // env: { PASSWORD: db.ref.password }
  encryptedSecret(name, spec)::
    local at = 'encryptedSecret ' + std.toString(name);
    local encrypted(at, v) =
      if std.isString(v) && (v == '' || std.startsWith(v, 'ENC[')) then v
      else c.fail(at, "is not an encrypted string: run 'sops encrypt --in-place' on a file of keys and strings");
    local file(at, v) = c.map(c.fileName, encrypted)(at, c.object(at, v) + { sops:: null });
    local s = c.record({ namespace: c.name, type: c.string, file: file, labels: c.stringMap }, ['file'])(at, spec);
    local labels = service.get(s, 'labels', {});
    local named = c.objectName(at + '.name', name);
    { ref:: { [k]: { secret: { name: named, key: k } } for k in std.objectFields(s.file) } }
    + checked(at, s, {
      secret: {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: {
          name: named,
          [if std.objectHas(s, 'namespace') then 'namespace']: s.namespace,
          [if std.length(labels) > 0 then 'labels']: labels,
        },
        [if std.objectHas(s, 'type') then 'type']: s.type,
        stringData: s.file,
      },
    }),

  // service adds a Service and dependencies to a workload that is defined without
  // this library. The result has a hidden field address, like an app.
  service(name, spec)::
    local at = 'service ' + std.toString(name);
    local s = c.record({
      namespace: c.name,
      workload: c.record({ kind: c.oneOf(['Deployment', 'StatefulSet', 'DaemonSet', 'ReplicaSet', 'ReplicationController', 'Job', 'CronJob', 'Pod']), name: c.objectName }),
      selector: c.stringMap,
      ports: c.map(c.name, service.port(named=true)),
      offer: service.offerTerms,
      headless: c.boolean,
      dependencies: c.map(c.name, service.dependency),
      labels: c.stringMap,
    })(at, spec);
    local named = c.name(at + '.name', name);
    local ports = service.get(s, 'ports', {});
    local backend = { kind: 'Deployment', name: named } + service.get(s, 'workload', {});
    local selector = service.get(s, 'selector', {});
    local labels = service.get(s, 'labels', {});
    local meta(n) = {
      name: n,
      [if std.objectHas(s, 'namespace') then 'namespace']: s.namespace,
      [if std.length(labels) > 0 then 'labels']: labels,
    };
    local services =
      if std.length(ports) == 0 then {}
      else if std.length(selector) == 0 then c.fail(at, 'ports need a selector: the labels of the pods that serve')
      else service.services(meta(named), selector, ports, function(p) ports[p].target, service.get(s, 'headless', false));
    if std.length(ports) + std.length(service.get(s, 'dependencies', {})) == 0 then c.fail(at, 'needs ports or dependencies')
    else { address:: service.addresses(named, service.get(s, 'namespace', null), ports) }
         + checked(at, s, services {
           [if std.objectHas(s, 'offer') then 'offer']: service.offer(meta(named), backend, s.offer),
         } + service.edges(
           backend,
           named,
           meta,
           service.get(s, 'dependencies', {}),
         )),

  // blueprint has postgres(image, uid), redis(image), mysql(image) for MariaDB,
  // amqp(image) for RabbitMQ, s3(image) for SeaweedFS and cloudNativePG(). Each returns
  // a ServiceClass and its Blueprint, which an administrator applies once for a
  // cluster. The arguments are optional; writ.dev/blueprint describes them.
  blueprint:: import 'writ/blueprint.libsonnet',

  // environment selects the settings of one environment. The field all has the
  // default value of every setting, and the field of has each environment's
  // overrides. An override replaces the whole setting, which must exist
  // in all.
  environment(name, all, of)::
    local unknown = [
      'of.%s.%s' % [e, k]
      for e in std.objectFields(c.map(c.name, c.object)('of', of))
      for k in std.objectFields(of[e])
      if !std.objectHas(c.object('all', all), k)
    ];
    if unknown != [] then c.fail(unknown[0], 'has no default in all: ' + std.join(', ', std.objectFields(all)))
    else if !std.isString(name) || !std.objectHas(of, name) then
      c.fail('environment', 'there is no environment %s; there are: %s' % [std.toString(name), std.join(', ', std.objectFields(of))])
    else all + of[name],
}
