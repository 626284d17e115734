// ServiceClasses with their Blueprints.

local c = import 'check.libsonnet';

// classes.libsonnet is generated from stdlib/classes.
local classes = import 'classes.libsonnet';

// isAlpine reports whether an image's tag names an Alpine variant.
local isAlpine(image) =
  local path = std.split(std.split(image, '@')[0], '/');
  local parts = std.split(path[std.length(path) - 1], ':');
  std.length(parts) > 1 && std.findSubstr('alpine', parts[1]) != [];

// renderClass returns a class's documents. The image is null unless the user set
// it, and so is id, which replaces both the user and the group ID.
local renderClass(class, image, id=null) =
  assert image == null || std.isString(image) : 'image must be a string, not ' + c.show(image);
  assert id == null || std.isNumber(id) && id > 0 && id == std.floor(id) : 'uid must be an integer, 1 or more, not ' + c.show(id);
  local selected = if image == null then class.defaultImage else image;
  local ids =
    if id != null then { uid: id, gid: id }
    else if isAlpine(selected) then class.alpineIDs
    else class.ids;
  class.documents(if image == null then class.defaultPodImage else image, ids.uid, ids.gid);

{
  postgres(image=null, uid=null):: renderClass(classes.postgres, image, uid),
  redis(image=null):: renderClass(classes.redis, image),
  mysql(image=null):: renderClass(classes.mysql, image),
  amqp(image=null):: renderClass(classes.amqp, image),
  s3(image=null):: renderClass(classes.s3, image),
  cloudNativePG():: classes.cloudNativePG,
}
