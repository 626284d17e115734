package app

import (
	"crypto/sha256"
	"encoding/hex"
	"list"
	"strings"
)

// #Workload has the fields that all workloads share: image, configuration and
// dependencies. Use #App, #Worker, #Job or #CronJob.
#Workload: {
	// name is the name of all documents.
	name!: #Name
	// namespace is the namespace of all documents. It defaults to the
	// environment's or the project's.
	namespace?: #Name
	// image is the container image.
	image!: #Image

	// command replaces the image's entrypoint.
	command?: [...string]
	// args replace the image's arguments.
	args?: [...string]

	// env has the environment variables: strings or references.
	env: [#EnvName]: string | #EnvSource | error("a value of env is a string, or one of {secret: {name, key}}, {configMap: {name, key}} and {field: path}; put numbers in quotes")
	// envFrom imports every key of a Secret or ConfigMap as a variable.
	envFrom: [...#EnvFrom]

	// config are files by name, mounted read-only in configDir. The pods are
	// replaced when the content changes.
	config: [#FileName]: string
	configDir: *"/etc/\(name)" | =~"^/" | error("a path must begin with /")
	// mounts are volumes by name: Secrets, ConfigMaps, claims or emptyDirs.
	// The name "config" is taken by the config files.
	mounts: [#Name & !="config"]: #Mount

	// dependencies are the services that the pods may reach. Keys are free.
	// All other connections are denied.
	dependencies: [#Name]: #Dependency

	// resources are the container's requests and limits.
	resources?: #Resources
	// gracePeriod is the termination grace period in seconds.
	gracePeriod?: #Count
	// labels are added to every document.
	labels: [string]: string

	// _kind is that of the workload's own document.
	_kind: string
	_selector: "app.kubernetes.io/name": name
	_meta: {
		...
		if namespace != _|_ {"namespace": namespace}
		"labels": {labels, _selector}
	}
	_container: {
		...
		"name":  name
		"image": image
		if command != _|_ {"command": command}
		if args != _|_ {"args": args}
		if len(env) > 0 {
			"env": [for n in list.SortStrings([for n, _ in env {n}]) {
				"name": n
				if (env[n] & string) != _|_ {value: env[n]}
				if (env[n] & string) == _|_ {valueFrom: (_#ValueFrom & {source: env[n]}).out}
			}]
		}
		if len(envFrom) > 0 {
			"envFrom": [for i, s in envFrom {(_#EnvFromSource & {source: s, at: "envFrom[\(i)]"}).out}]
		}
		let Mounts = [
			if len(config) > 0 {"name": "config", mountPath: configDir, readOnly: true},
			for n in list.SortStrings([for n, _ in mounts {n}]) {
				"name":    n
				mountPath: mounts[n].path
				if mounts[n].emptyDir == _|_ && mounts[n].claim == _|_ {readOnly: true}
			},
		]
		if len(Mounts) > 0 {volumeMounts: Mounts}
		if resources != _|_ {"resources": resources}
	}
	_pod: {
		...
		serviceAccountName: name
		containers: [_container, ...]
		let Volumes = [
			if len(config) > 0 {"name": "config", configMap: "name": "\(name)-config"},
			for n in list.SortStrings([for n, _ in mounts {n}]) {
				"name": n
				(_#Volume & {mount: mounts[n], at: "mounts.\(n)"}).out
			},
		]
		if len(Volumes) > 0 {volumes: Volumes}
		if gracePeriod != _|_ {terminationGracePeriodSeconds: gracePeriod}
	}
	_template: {
		...
		metadata: {
			...
			"labels": _meta.labels
			for _, d in dependencies if d.class != _|_ {annotations: "writ.dev/bindings": "true"}
			if len(config) > 0 {
				annotations: "config-digest": hex.Encode(sha256.Sum256(strings.Join(list.SortStrings([for n, text in config {"\(n)=\(text)\n"}]), "")))
			}
		}
		spec: _pod
	}

	// documents are the rendered objects. They are open: set here any field
	// that the options above do not cover.
	documents: {
		...
		serviceAccount: {
			apiVersion: "v1"
			kind:       "ServiceAccount"
			metadata: _meta & {"name": name}
		}
		if len(config) > 0 {
			configMap: {
				apiVersion: "v1"
				kind:       "ConfigMap"
				metadata: _meta & {"name": "\(name)-config"}
				data: config
			}
		}
		(_#Edges & {consumer: {kind: _kind, "name": name}, meta: _meta, uses: dependencies}).out
	}
}

// #Mount is a directory in the container: one of secret, configMap, claim and
// emptyDir.
#Mount: {
	path!: #Path
	// secret and configMap name the source of a read-only volume.
	secret?:    #ObjectName
	configMap?: #ObjectName
	// claim names a PersistentVolumeClaim, whose data outlives the pod.
	claim?: #ObjectName
	// emptyDir is scratch space that is deleted with the pod.
	emptyDir?: {
		sizeLimit?: #Quantity
		medium?:    "Memory" | error("medium must be \"Memory\"")
	}
}

// #EnvSource is the source of an environment variable's value.
#EnvSource: {secret!: #KeyRef} | {configMap!: #KeyRef} | {field!: string}

// #KeyRef is a key in a Secret or ConfigMap.
#KeyRef: {
	name!: #ObjectName
	key!:  #FileName
	// optional lets the pods start if the key is missing.
	optional?: bool
}

// #EnvFrom is a Secret or a ConfigMap: one of the two.
#EnvFrom: {
	secret?:    #ObjectName
	configMap?: #ObjectName
	// prefix is prepended to each key.
	prefix?: #EnvName
	// optional lets the pods start if the source is missing.
	optional?: bool
}

// _#ValueFrom makes the API's form of an #EnvSource.
_#ValueFrom: {
	source: _
	out: {
		if source.secret != _|_ {secretKeyRef: source.secret}
		if source.configMap != _|_ {configMapKeyRef: source.configMap}
		if source.field != _|_ {fieldRef: fieldPath: source.field}
	}
}

// _#EnvFromSource makes the API's form of an #EnvFrom, which is written at.
_#EnvFromSource: {
	source: _
	at:     string
	let Ref = {
		ref: string
		out: {
			name: ref
			if source.optional != _|_ {optional: source.optional}
		}
	}
	out: {
		if (source.secret != _|_) == (source.configMap != _|_) {error("\(at) needs exactly one of secret and configMap")}
		if source.secret != _|_ {secretRef: (Ref & {ref: source.secret}).out}
		if source.configMap != _|_ {configMapRef: (Ref & {ref: source.configMap}).out}
		if source.prefix != _|_ {prefix: source.prefix}
	}
}

// _#Volume makes the API's form of a #Mount, which is written at.
_#Volume: {
	mount: _
	at:    string
	let Sources = [for s in ["secret", "configMap", "claim", "emptyDir"] if mount[s] != _|_ {s}]
	out: {
		if len(Sources) != 1 {error("\(at) needs exactly one of secret, configMap, claim and emptyDir")}
		if mount.secret != _|_ {secret: secretName: mount.secret}
		if mount.configMap != _|_ {configMap: name: mount.configMap}
		if mount.claim != _|_ {persistentVolumeClaim: claimName: mount.claim}
		if mount.emptyDir != _|_ {emptyDir: mount.emptyDir}
	}
}
