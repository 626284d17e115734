// Volumes, mounts and claims.

local c = import 'check.libsonnet';

local mountPoint = { path: c.path, subPath: c.string, readOnly: c.boolean };
local storage = {
  size: c.quantity,
  class: c.string,
  accessMode: c.oneOf(['ReadWriteOnce', 'ReadWriteOncePod', 'ReadWriteMany', 'ReadOnlyMany']),
};

{
  mountPoint:: c.record(mountPoint, ['path']),
  template:: c.record(mountPoint + storage, ['path', 'size']),
  claim:: c.record(storage { namespace: c.name, labels: c.stringMap }, ['size']),
  mount:: c.oneWay(c.record(mountPoint {
    secret: c.objectName,
    configMap: c.objectName,
    claim: c.objectName,
    emptyDir: c.record({ sizeLimit: c.quantity, medium: c.medium }),
    populate: c.boolean,
  }, ['path']), ['secret', 'configMap', 'claim', 'emptyDir']),

  source(name, v):: {
    assert !('populate' in v && ('secret' in v || 'configMap' in v)) : 'mounts.%s.populate needs a claim or an emptyDir' % name,
    name: name,
    [if std.objectHas(v, 'secret') then 'secret']: { secretName: v.secret },
    [if std.objectHas(v, 'configMap') then 'configMap']: { name: v.configMap },
    [if std.objectHas(v, 'claim') then 'persistentVolumeClaim']: { claimName: v.claim },
    [if std.objectHas(v, 'emptyDir') then 'emptyDir']: v.emptyDir,
  },

  mounts(byName):: [
    local m = byName[name];
    {
      name: name,
      mountPath: m.path,
      [if 'subPath' in m then 'subPath']: m.subPath,
      [if 'readOnly' in m || 'secret' in m || 'configMap' in m then 'readOnly']: std.get(m, 'readOnly', true),
    }
    for name in std.objectFields(byName)
  ],

  claimSpec(s):: {
    accessModes: [std.get(s, 'accessMode', 'ReadWriteOnce')],
    resources: { requests: { storage: s.size } },
    [if 'class' in s then 'storageClassName']: s.class,
  },
}
