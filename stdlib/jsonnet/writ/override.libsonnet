// Changes to what the library generates.

local c = import 'check.libsonnet';

// isRendered reports whether v is a document, a group of documents, or empty.
local isRendered(v) =
  local hasDocument(x) =
    if std.isArray(x) then std.length(std.filter(hasDocument, x)) > 0
    else std.isObject(x) && ('apiVersion' in x || !('spec' in x || 'metadata' in x) && hasDocument(std.objectValues(x)));
  v == null || v == [] || v == {} || hasDocument(v);

{
  // extend applies the option pod or container of a spec to base.
  extend(base, spec, option)::
    if !(option in spec) then base
    else base + {
      local v = spec[option][f],
      [f]: if f in base && (std.isArray(v) || std.isObject(v)) && std.type(v) == std.type(base[f]) then base[f] + v else v
      for f in std.objectFields(spec[option])
    },

  // guard is a mixin that rejects added fields that would not be rendered.
  guard(at, documents):: {
    local dropped = [f for f in std.objectFields(self) if !(f in documents) && !isRendered(self[f])],
    local known = std.objectFields(documents),
    local near = c.closest(dropped[0], known),
    local advice = if c.distance(near, dropped[0]) <= 2 then 'did you mean %s?' % near else 'options belong in the second argument.',
    assert dropped == [] : '%s: %s overrides no document; %s There are: %s' % [at, dropped[0], advice, std.join(', ', known)],
  },
}
