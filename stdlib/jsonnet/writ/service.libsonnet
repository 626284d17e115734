// Ports and dependencies.

local c = import 'check.libsonnet';
local instance = import 'instance.libsonnet';

local get(v, field, default) = if std.objectHas(v, field) then v[field] else default;

// external parses "host:ports" or "CIDR:ports", with an optional "/UDP".
local external(s) =
  local sides = std.split(s, ':');
  local port = std.split(sides[1], '/');
  (if port[0] == '*' then { allPorts: true } else { ports: std.map(std.parseInt, std.split(port[0], ',')) })
  + { [if std.length(port) == 2 then 'protocol']: port[1] }
  + if std.member(sides[0], '/') then { cidr: sides[0] }
  else if std.stripChars(sides[0], '.0123456789') == '' then { cidr: sides[0] + '/32' }
  else { host: std.rstripChars(sides[0], '.') };

{
  // port validates a port. With named, its target may be a name.
  port(named):: function(at, v)
    local p = c.record({
      port: c.whole(1, 65535),
      target(at, v): if named && std.isString(v) then c.portName(at, v) else c.whole(1, 65535)(at, v),
      protocol: c.oneOf(['TCP', 'UDP', 'SCTP']),
      appProtocol: c.string,
      public: c.boolean,
      nodePort: c.whole(0, 65535),
    }, ['port'])(at, v);
    { target: p.port, protocol: 'TCP', public: false } + p,

  dependency(at, v)::
    local common = { start: c.oneOf(['none', 'ready']), env: c.stringMap };
    local ofService = common { service: c.servicePort };
    local ofClass = common {
      use: instance.reference,
      class: c.name,
      rotate: c.string,
      instance: c.oneOf(['dedicated', 'shared', 'exact', 'any']),
      offer: c.record({ namespace: c.name, name: c.name }, ['name']),
      where: c.stringMap,
      key: c.name,
      params: c.object,
      deletionPolicy: c.oneOf(['retain', 'delete']),
    };
    if std.objectHas(c.object(at, v), 'class') || std.objectHas(v, 'use') then c.record(ofClass)(at, v)
    else if std.objectHas(v, 'service') then c.record(ofService)(at, v)
    else c.record(ofService + ofClass, ['service'])(at, v),

  offerTerms:: c.record({ class: c.name, visibility: c.list(c.string), approval: c.oneOf(['auto', 'manual']) }),

  offer(meta, workload, terms):: {
    apiVersion: 'writ.dev/v1alpha1',
    kind: 'Offer',
    metadata: meta,
    spec: terms { backend: { workload: workload } },
  },

  // addresses is how others name each of the ports in their dependencies.
  addresses(name, namespace, ports):: {
    [p]: (if namespace == null then '' else namespace + '/') + name + ':' + p
    for p in std.objectFields(ports)
  },

  // services makes the Service for all ports. Kubernetes publishes every port of a
  // NodePort Service, so public ports get a second one unless all are public.
  // stable asks for one fixed address, although the Service is headless.
  services(meta, selector, ports, target, headless, stable=false)::
    local public = [p for p in std.objectFields(ports) if ports[p].public];
    local split = public != [] && (headless || std.length(public) < std.length(ports));
    local document(second) = {
      apiVersion: 'v1',
      kind: 'Service',
      metadata:
        if second then meta { name: std.substr(meta.name, 0, 56) + '-public' }
        else meta { [if stable then 'annotations']+: { 'writ.dev/stable-address': 'true' } },
      spec: {
        [if public != [] && second == split then 'type']: 'NodePort',
        [if headless && !second then 'clusterIP']: 'None',
        selector: selector,
        ports: [
          {
            name: p,
            port: ports[p].port,
            targetPort: target(p),
            protocol: ports[p].protocol,
            [if 'appProtocol' in ports[p] then 'appProtocol']: ports[p].appProtocol,
            [if 'nodePort' in ports[p] && (second == split || !ports[p].public) then 'nodePort']: ports[p].nodePort,
          }
          for p in (if second then public else std.objectFields(ports))
        ],
      },
    };
    { service: document(false), [if split then 'publicService']: document(true) },

  // edges makes the Dependency documents of a consumer.
  edges(consumer, prefix, meta, uses):: {
    ['dependency-' + d]:
      local isClass = std.objectHas(uses[d], 'class') || std.objectHas(uses[d], 'use');
      local ofClass = { [f]: uses[d][f] for f in std.objectFields(uses[d]) if !std.member(['start', 'deletionPolicy', 'env', 'rotate'], f) };
      local parts = std.split(uses[d].service, '/');
      local last = std.split(parts[std.length(parts) - 1], ':');
      {
        apiVersion: 'writ.dev/v1alpha1',
        kind: 'Dependency',
        metadata: meta(prefix + '-' + d) + (if 'rotate' in uses[d] then { annotations+: { 'writ.dev/rotate': uses[d].rotate } } else {}),
        spec: {
          consumer: consumer,
          [if isClass then 'bindingName']: d,
          [if std.objectHas(uses[d], 'deletionPolicy') then 'deletionPolicy']: uses[d].deletionPolicy,
          target: if isClass then instance.target(prefix + '.dependencies.' + d, ofClass, meta(prefix))
          else if std.member(uses[d].service, '.') || std.startsWith(uses[d].service, '*') then { external: external(uses[d].service) } else {
            service: {
              [if std.length(parts) == 2 then 'namespace']: parts[0],
              name: last[0],
              ports: [last[1]],
            },
          },
          [if std.objectHas(uses[d], 'env') then 'env']: uses[d].env,
          [if std.objectHas(uses[d], 'start') then 'start']: uses[d].start,
        },
      }
    for d in std.objectFields(uses)
  },

  get:: get,
}
