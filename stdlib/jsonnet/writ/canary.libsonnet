// Canaries.

local c = import 'check.libsonnet';

local number(at, v) = if std.isNumber(v) then v else c.fail(at, 'must be a number, not ' + c.show(v));

// format is JSON, without the 17 digits that Jsonnet gives a fraction.
local format(v) =
  local short = [t for n in std.range(1, 15) for t in ['%.*f' % [n, v]] if std.parseJson(t) == v];
  if std.isNumber(v) && v != std.floor(v) && short != [] then short[0] else std.manifestJsonMinified(v);

{
  check:: c.record({
    pods: c.list(c.positive),
    duration: c.string,
    timeout: c.string,
    checks: c.map(c.string, c.record({ expr: c.string, min: number, max: number }, ['expr'])),
  }),

  // annotations has a canary as YAML with a line for each value, which keeps diffs small.
  annotations(at, kind, spec)::
    local s = { pods: [1], checks: {} } + spec;
    local lines(indent, fields, o) = ['%s%s: %s' % [indent, f, format(o[f])] for f in fields if f in o];
    if kind != 'Deployment' then c.fail(at + '.canary', 'only a Deployment can have one')
    else {
      'writ.dev/canary': std.lines(
        lines('', ['pods', 'duration', 'timeout'], s)
        + (if s.checks == {} then [] else ['checks:'])
        + std.flattenArrays([['  %s:' % format(n)] + lines('    ', ['expr', 'min', 'max'], s.checks[n]) for n in std.objectFields(s.checks)])
      ),
    },
}
