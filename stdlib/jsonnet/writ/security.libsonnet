// Security contexts and RBAC.

local c = import 'check.libsonnet';
local service = import 'service.libsonnet';

local group = 'rbac.authorization.k8s.io';

local rules = c.list(c.record({ [f]: c.strings for f in ['verbs', 'apiGroups', 'resources', 'resourceNames', 'nonResourceURLs'] }, ['verbs']));

// withDefaults adds the fields that v lacks, at every depth.
local withDefaults(v, defaults) =
  if std.isObject(v) && std.isObject(defaults)
  then v + { [f]: if f in v then withDefaults(v[f], defaults[f]) else defaults[f] for f in std.objectFields(defaults) }
  else v;

// The defaults of podSecurity. The user is a number, since a node refuses to start an
// image that names its user or runs as root.
local restrictedPod = {
  securityContext: { runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, fsGroupChangePolicy: 'OnRootMismatch', seccompProfile: { type: 'RuntimeDefault' } },
};
local restrictedContainer = { securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } } };

// grant makes a role and binds it to the ServiceAccount whose metadata is account.
local grant(key, kind, meta, account, given) = {
  [key]: {
    apiVersion: group + '/v1',
    kind: kind,
    metadata: meta,
    rules: [{ [if 'resources' in r then 'apiGroups']: [''] } + r for r in given],
  },
  [key + 'Binding']: {
    apiVersion: group + '/v1',
    kind: kind + 'Binding',
    metadata: meta,
    roleRef: { apiGroup: group, kind: kind, name: meta.name },
    subjects: [{ kind: 'ServiceAccount', name: account.name, [if 'namespace' in account then 'namespace']: account.namespace }],
  },
};

{
  context:: c.record({
    runAsNonRoot: c.boolean,
    runAsUser: c.count,
    runAsGroup: c.count,
    fsGroup: c.count,
    readOnlyRootFilesystem: c.boolean,
    allowPrivilegeEscalation: c.boolean,
    privileged: c.boolean,
    capabilities: c.record({ add: c.strings, drop: c.strings }),
    seccompProfile: c.record({ type: c.oneOf(['RuntimeDefault', 'Localhost', 'Unconfined']), localhostProfile: c.string }, ['type']),
  }),

  // container has the part of a security context that belongs in each container.
  container(context)::
    local own = { [f]: context[f] for f in std.objectFields(context) if f != 'fsGroup' };
    { [if own != {} then 'securityContext']: own },

  // restrict gives a pod's spec the defaults of podSecurity.
  restrict(pod):: withDefaults(pod, restrictedPod) + {
    [f]: [withDefaults(container, restrictedContainer) for container in pod[f]]
    for f in ['containers', 'initContainers']
    if std.isArray(std.get(pod, f))
  },

  rbac:: c.record({ rules: rules, clusterRules: rules }),

  // documents makes a workload's roles, bindings and Dependency on the API.
  documents(rbac, kind, name, meta, dependencies)::
    local account = meta(name);
    local clusterMeta =
      if 'namespace' in account then { name: account.namespace + ':' + name, labels: account.labels }
      else c.fail(name, "rbac.clusterRules needs the workload's namespace: set namespace");
    local declared = [d for d in std.objectValues(dependencies) if std.startsWith(std.get(d, 'service', ''), 'default/kubernetes:')];
    local api =
      if declared != [] then {}
      else if 'kubernetes-api' in dependencies then c.fail(name, 'dependencies.kubernetes-api is reserved for rbac: rename it')
      else { 'kubernetes-api': { service: 'default/kubernetes:443' } };
    (if 'rules' in rbac then grant('role', 'Role', account, account, rbac.rules) else {})
    + (if 'clusterRules' in rbac then grant('clusterRole', 'ClusterRole', clusterMeta, account, rbac.clusterRules) else {})
    + service.edges({ kind: kind, name: name }, name, meta, api),
}
