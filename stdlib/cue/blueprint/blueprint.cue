// Package blueprint has ServiceClasses with their Blueprints. An administrator
// applies each once for a cluster:
//
//	import "writ.dev/blueprint"
//
//	postgres: blueprint.#Postgres
//
// All take the parameters storage (1Gi) and resources. An instance keeps the default
// image that it started with; setting image changes all of them. The Jsonnet equivalent is
// writ.blueprint.
package blueprint

// #Postgres is the class postgres: one PostgreSQL server with a database "app",
// which its consumers own together.
// It allows 100 connections for each user and about 115 in total. A consumer can turn
// off synchronous_commit. A volume keeps the uid that created it.
//
// The parameter extensions, such as ["vector", "pg_stat_statements"], lists extensions
// that "app" and each new database have. The server does not start if the image lacks
// one. Removing a name drops nothing.
//
// The parameter createDatabases (false) lets consumers create, use and drop databases,
// including "app", as test runners do. Turning it off closes the further databases and
// keeps their data. A change of either parameter restarts the server.
#Postgres: {
	// image has the official image's programs and user.
	image: *_classes.postgres.defaultImage | string
	// uid is the user and group ID of the image's user postgres: by default 70 if
	// the image's tag contains "alpine", and otherwise 999.
	uid: *_imageUID | (int & >0)
	_imageUID: (_classes.postgres & {"image": image}).imageIDs.uid
	// documents are the ServiceClass and the Blueprint.
	documents: (_classes.postgres & {"image": image, "uid": +uid, gid: +uid}).documents
}

// #Redis is the class redis: one Redis server with an append-only file.
// It syncs before each reply, unless a script calls redis.set_repl. It drops a truncated
// last transaction; other damage needs redis-check-aof. Consumers cannot use @admin
// commands or SCRIPT DEBUG.
#Redis: {
	// image has the official image's programs.
	// A tag that contains "alpine" selects Alpine's user and group IDs.
	image: *_classes.redis.defaultImage | string
	// documents are the ServiceClass and the Blueprint.
	documents: (_classes.redis & {"image": image}).documents
}

// #MySQL is the class mysql: one MariaDB server with a database "app", on which
// each of its consumers has all rights.
// It allows 100 connections for each user and 220 in total. A newer image upgrades the
// data when it starts. A restore needs twice the space for a moment, and the same release
// series.
//
// The parameter createDatabases (false) lets consumers create, use and drop further
// databases, as test runners do. Turning it off closes these databases and keeps their
// data. A change restarts the server.
#MySQL: {
	// image has the programs of the official MariaDB image, 10.11 or later.
	image: *_classes.mysql.defaultImage | string
	// documents are the ServiceClass and the Blueprint.
	documents: (_classes.mysql & {"image": image}).documents
}

// #AMQP is the class amqp: one RabbitMQ server with a virtual host "app", in which
// each of its consumers may declare, publish and consume.
// A new instance needs a volume whose files inherit chattr +S, as on ext4 or XFS but not
// btrfs, unless the parameter durability is "best-effort".
#AMQP: {
	// image has the programs of the official RabbitMQ image, 3.10 or later.
	// A tag that contains "alpine" selects Alpine's user and group IDs.
	image: *_classes.amqp.defaultImage | string
	// documents are the ServiceClass and the Blueprint.
	documents: (_classes.amqp & {"image": image}).documents
}

// #S3 is the class s3: one SeaweedFS server with a bucket "app", whose objects each
// of its consumers may read and write.
// They may use CORS, but not policies, ACLs, versioning or other buckets. Uploads can
// stall for 15 seconds after a start. It takes the parameter durability, as #AMQP does.
#S3: {
	// image has the programs and the user of the image chrislusf/seaweedfs.
	image: *_classes.s3.defaultImage | string
	// documents are the ServiceClass and the Blueprint.
	documents: (_classes.s3 & {"image": image}).documents
}

// #CloudNativePG is the class cloudnative-pg: a Cluster of the CloudNativePG operator,
// which must be installed. It also takes the parameter instances (1). An environment
// uses it for postgres with providers: {postgres: {class: cloudnative-pg}}.
#CloudNativePG: {
	// documents are the ServiceClass and the Blueprint.
	documents: _cloudNativePG
}

// The entries are in classes.cue, which is generated from stdlib/classes.
_classes: [string]: {
	image:           string
	defaultImage:    string
	defaultPodImage: _

	// Only an image that the user has not set can still become another.
	podImage: [if (image & "unset") != _|_ if image == defaultImage {defaultPodImage}, image][0]
	ids: {uid: int, gid: int}
	alpineIDs: {uid: int, gid: int}

	imageIDs: [if image =~ _alpine {alpineIDs}, ids][0]
	uid: *imageIDs.uid | int
	gid: *imageIDs.gid | int
	documents: serviceClass: spec: {binding: {...}, ...}
}

// _alpine matches an image whose tag names an Alpine variant.
_alpine: "^[^@]*:[^/@]*alpine[^/@]*(@|$)"
