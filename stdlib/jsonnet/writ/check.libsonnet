// What is a mistake, and how it is said. A check takes where a value is
// written, and the value, and returns the value or fails. The same checks in
// CUE are the definitions of writ.dev/app.

local lower = 'abcdefghijklmnopqrstuvwxyz';
local upper = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ';
local digits = '0123456789';
local nameChars = lower + digits + '-';
local envChars = std.strReplace(std.join('', std.map(std.char, std.range(32, 126))), '=', '');
local most = 2147483647;

local show(v) = if std.isFunction(v) then 'a function' else std.manifestJsonMinified(v);
local fail(at, message) = error at + ': ' + message;

local only(s, allowed) = std.lstripChars(s, allowed) == '';
local hasLetter(s) = std.asciiUpper(s) != s;
local isNumber(s) = s != '' && only(s, digits);

// text makes a check of strings.
local text(holds, message) = function(at, v)
  if std.isString(v) && holds(v) then v else fail(at, message + ', not ' + show(v));

local isName(most, more='') = function(s)
  s != '' && std.length(s) <= most && only(s, nameChars + more) && std.stripChars(s, '-.') == s;
local isPortName(s) = isName(15)(s) && hasLetter(s);
local isEnvName(s) = s != '' && only(s, envChars);
local isPath(s) = std.startsWith(s, '/');
local isWord(s) = s != '' && only(s, nameChars) && s[0] != '-';
local isServicePort(s) =
  local slash = std.split(s, '/');
  local last = std.split(slash[std.length(slash) - 1], ':');
  std.length(slash) <= 2 && std.length(last) == 2 && isWord(last[0]) && (last[1] == '*' || isWord(last[1]))
  && (std.length(slash) == 1 || isWord(slash[0]));
local isExternal(s) =
  local sides = std.split(if std.endsWith(s, '/UDP') then s[:std.length(s) - 4] else s, ':');
  local address = std.split(sides[0], '/');
  local labels = std.splitLimit(address[0], '.', 1);
  local hasPorts = sides[1] == '*' || [p for p in std.split(sides[1], ',') if !isNumber(p) || std.length(p) > 5] == [];
  local hasAddress =
    (std.length(address) == 1 || std.length(address) == 2 && isNumber(address[1]))
    && std.length(labels) == 2 && labels[0] != '' && only(labels[0], lower + digits + '-*') && only(labels[1], lower + digits + '-.');
  std.length(sides) == 2 && hasPorts && (sides[0] == '*' || hasAddress);
local isSchedule(s) =
  local fields = [f for f in std.split(std.strReplace(std.strReplace(s, '\t', ' '), '\n', ' '), ' ') if f != ''];
  std.length(fields) == 5
  || std.length(s) > 7 && std.startsWith(s, '@every ')
  || std.length(s) > 1 && s[0] == '@' && only(s[1:], lower);
local isQuantity(s) =
  local unsigned(t, signs) = if t != '' && std.member(signs, t[0]) then t[1:] else t;
  local amount = unsigned(s, '+');
  local unit = std.lstripChars(amount, digits + '.');
  local parts = std.split(amount[:std.length(amount) - std.length(unit)], '.');
  std.length(parts) <= 2 && std.join('', parts) != '' && (
    std.member(['', 'm', 'Mi', 'Gi', 'Ki', 'Ti', 'Pi', 'Ei', 'n', 'u', 'k', 'M', 'G', 'T', 'P', 'E'], unit)
    || std.member('eE', unit[0]) && isNumber(unsigned(unit[1:], '+-'))
  );
local isResource(s) =
  local parts = std.split(s, '/');
  std.member(['cpu', 'memory', 'ephemeral-storage'], s)
  || std.length(parts) == 2 && !std.member(parts, '') && !std.member(s, ' ')
  || std.startsWith(s, 'hugepages-') && std.length(s) > 10;

local isWhole(v, from, to) = std.isNumber(v) && std.floor(v) == v && v >= from && v <= to;

{
  fail:: fail,
  show:: show,
  isWhole:: isWhole,
  isPortName:: isPortName,

  // distance counts the letters that only one of two names has.
  distance(a, b)::
    local missing(x, y) = std.length([c for c in std.stringChars(std.asciiLower(x)) if !std.member(std.asciiLower(y), c)]);
    missing(a, b) + missing(b, a),

  // closest returns the name that differs from wrong in the fewest letters.
  closest(wrong, names):: std.sort(names, function(n) $.distance(n, wrong))[0],

  // object checks that v is an object.
  object(at, v)::
    if std.isObject(v) then v else fail(at, 'must be an object, not ' + show(v)),

  // record makes a check of objects: fields says which there may be, and the
  // check of each; required which there must be.
  record(fields, required=[]):: function(at, v)
    local unknown = [f for f in std.objectFields($.object(at, v)) if !std.objectHas(fields, f)];
    local missing = [f for f in required if !std.objectHas(v, f)];
    if unknown != [] then fail(at, 'has no field %s; it has %s; did you mean %s?' % [std.join(', ', unknown), std.join(', ', std.objectFields(fields)), $.closest(unknown[0], std.objectFields(fields))])
    else if missing != [] then fail(at, 'needs ' + std.join(' and ', missing))
    else { [f]: fields[f](at + '.' + f, v[f]) for f in std.objectFields(v) },

  // map makes a check of objects with any fields, of which it checks the names
  // and the values.
  map(name, value):: function(at, v) {
    [f]: value(at + '.' + f, v[f])
    for f in std.objectFields($.object(at, v))
    if name(at + '.' + f, f) != null
  },

  // list makes a check of lists.
  list(item):: function(at, v)
    if std.isArray(v) then std.mapWithIndex(function(i, x) item('%s[%d]' % [at, i], x), v)
    else fail(at, 'must be a list, not ' + show(v)),

  // oneWay makes a check of objects that have one of several fields.
  oneWay(check, ways, atLeast=1, message='has one of'):: function(at, v)
    local checked = check(at, v);  // first, so that a misspelt field is reported as one
    local have = [w for w in ways if std.objectHas(checked, w)];
    if std.length(have) > 1 || std.length(have) < atLeast then fail(at, message + ' ' + std.join(', ', ways[:std.length(ways) - 1]) + ' and ' + ways[std.length(ways) - 1])
    else checked,

  oneOf(values):: function(at, v)
    if std.member(values, v) then v else fail(at, 'must be %s, not %s' % [std.join(' or ', values), show(v)]),

  string(at, v)::
    if std.isString(v) then v
    else fail(at, 'must be a string, not ' + show(v) + (if std.isNumber(v) || std.isBoolean(v) then '; put it in quotes' else '')),
  boolean(at, v):: if std.isBoolean(v) then v else fail(at, 'must be true or false, not ' + show(v)),
  whole(from, to=most):: function(at, v)
    if isWhole(v, from, to) then v
    else fail(at, 'must be an integer%s, not %s' % [if to >= most then ', %d or more' % from else ' from %d to %d' % [from, to], show(v)]),
  count:: $.whole(0),
  seconds:: $.whole(0, std.pow(2, 63)),
  podCount(at, v)::
    if isWhole(v, 0, most) || std.isString(v) && std.endsWith(v, '%') && isNumber(v[:std.length(v) - 1]) then v
    else fail(at, 'must be a number of pods, or a percentage such as "25%", not ' + show(v)),
  strings:: $.list($.string),
  stringMap:: $.map(function(_, key) key, $.string),
  positive:: $.whole(1),

  name:: text(isName(63), "a name is lower-case letters, digits and '-', at most 63, and begins and ends with a letter or digit"),
  cronJobName:: text(isName(52, '.'), "the name of a CronJob is lower-case letters, digits, '-' and '.', at most 52"),
  workloadName:: text(isName(63, '.'), "a name is lower-case letters, digits, '-' and '.', at most 63, and begins and ends with a letter or digit"),
  medium:: text(function(s) s == '' || s == 'Memory' || std.startsWith(s, 'HugePages'), 'must be Memory, HugePages or HugePages-SIZE'),
  objectName:: text(isName(253, '.'), "the name of an object is lower-case letters, digits, '-' and '.', and begins and ends with a letter or digit"),
  fileName:: text(function(s) s != '' && std.length(s) <= 253 && only(s, lower + upper + digits + '-._'), "a key is letters, digits, '-', '_' and '.', at most 253"),
  envName:: text(isEnvName, "a variable name is printable ASCII without '='"),
  path:: text(function(s) s != '', 'a path must be a non-empty string'),
  urlPath:: text(isPath, 'a path must begin with /'),
  portName:: text(isPortName, "the name of a port is lower-case letters, digits and '-', at most 15, at least one a letter"),
  image:: text(function(s) s != '' && !std.member(s, ' '), 'an image is a reference, without spaces'),
  servicePort:: text(function(s) isServicePort(s) || isExternal(s), 'a service is written "name:port", "namespace/name:port", or outside the cluster "host.example.com:443" or "192.0.2.0/24:123/UDP", or "*:443" for any public host'),
  schedule:: text(isSchedule, 'a schedule has five fields, such as "0 3 * * *", or is a macro such as "@daily" or "@every 2h"'),
  timeZone:: text(function(s) s != '' && std.member(lower + upper, s[0]) && only(s, lower + upper + digits + '-+_/'), 'a time zone is a name such as "Europe/Berlin"'),
  resourceName:: text(isResource, 'a resource is cpu, memory, ephemeral-storage, or one with a domain'),
  quantity(at, v)::
    if std.isNumber(v) && v >= 0 || std.isString(v) && isQuantity(v) then v
    else fail(at, 'a quantity is a number, or one with a unit such as "100m" or "128Mi", not ' + show(v)),
}
