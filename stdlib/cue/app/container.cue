package app

import "strings"

// #Container has the fields that all containers share.
#Container: {
	// image is the container image.
	image!: #Image

	// command replaces the image's entrypoint.
	command?: [...string]
	// args replace the image's arguments.
	args?: [...string]

	// env has the environment variables: strings or references. A string can
	// use another variable of env, envFrom or a dependency as $(NAME). The variables
	// are sorted by name, except that each follows the variables of env that it uses.
	env: [#EnvName]: string | #EnvSource | error("a value of env is a string, or one of {secret: {name, key}}, {configMap: {name, key}} and {field: path}; put numbers in quotes")
	// envFrom imports every key of a Secret or ConfigMap as a variable.
	envFrom: [...#EnvFrom]

	// resources are the container's requests and limits.
	resources?: #Resources
	// container sets any field of Kubernetes' Container. Lists are appended to the
	// library's, objects are merged one level deep, and other values replace.
	container?: {...}

	_compat: {...}
	// _isNamed is true in a workload with a name, and undecided elsewhere.
	_isNamed: bool

	// _migration has the field spec if the app has a migration, which takes the options in _inherited.
	_migration: {...}
	_inherited: {
		...
		if _migration.spec != _|_ {
			"image":   image
			"env":     env
			"envFrom": envFrom
			if resources != _|_ {"resources": resources}
			if container != _|_ {"container": container}
		}
	}

	_container: {
		...
		"image": image
		if command != _|_ {"command": command}
		if args != _|_ {"args": args}
		if len(env) > 0 {
			// Testing the type of a value is slow, so it is done once for each variable.
			let Texts = {for n, v in env if (v & string) != _|_ {(n): true}}
			let Referring = [for n, _ in Texts if strings.Contains(env[n], "$(") {n}]
			let Names = [
				if len(Referring) > 0 if _compat.sorted == _|_ {(_#EnvOrder & {#env: env, #referring: Referring}).out},
				(_#Keys & {#of: env, #compat: _compat}).out,
			][0]
			"env": [for n in Names {
				"name": n
				if Texts[n] != _|_ {value: env[n]}
				if Texts[n] == _|_ {valueFrom: (_#ValueFrom & {source: env[n], variable: n}).out}
			}, ...]
		}
		if len(envFrom) > 0 {
			"envFrom": [for i, s in envFrom {(_#EnvFromSource & {source: s, isNamed: _isNamed, at: "envFrom[\(i)]"}).out}, ...]
		}
		if resources != _|_ {"resources": resources}
	}
}

// #Sidecar is a container that runs beside the main one. It does not keep a Job
// from completing.
#Sidecar: {
	#Container
	_isNamed: _

	// mounts has volumes of the pod by name: the workload's mounts and volumes,
	// "config", or the volumes in pod.volumes.
	mounts: [#Name]: #MountPoint
	// probes are the health checks. Ports are given by number.
	probes?: #Probes

	_container: {
		...
		if probes != _|_ {(_#Checks & {#probes: probes, #ports: {}, #isNamed: _isNamed}).out}
	}
}

// #InitContainer is a container that must succeed before the main one starts.
#InitContainer: {
	#Container
	name!: #Name
	// mounts has volumes of the pod by name, as in #Sidecar.
	mounts: [#Name]: #MountPoint
}

// _#Auxiliary converts a #Sidecar or #InitContainer, and adds #fields.
_#Auxiliary: {
	#spec:   _
	#fields: _
	out: (_#Extend & {
		#base: {
			for part in [#spec._container, #fields] for k, v in part {(k): v}
			if len(#spec.mounts) > 0 {volumeMounts: (_#VolumeMounts & {#mounts: #spec.mounts}).out}
		}
		#with: [if #spec.container != _|_ {#spec.container}, {}][0]
	}).out
}

// #EnvSource is the source of an environment variable's value: one of secret,
// configMap and field.
#EnvSource: Source={
	secret?:    #KeyRef
	configMap?: #KeyRef
	// field is the path of a field of the pod, such as "metadata.name".
	field?: string

	// A conflict lets an app replace a default of another kind. In a field of its own, the
	// check would keep CUE from merging equal alternatives, which then multiply.
	if len([for k, _ in Source if k == "secret" || k == "configMap" || k == "field" {k}]) > 1 {error("needs exactly one of secret, configMap and field")}
}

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

// _incomplete[MESSAGE] fails like error(MESSAGE), but only where a concrete value is required.
// A test with != _|_ can hide it, so prefer error.
_incomplete: {...}

// _#ValueFrom makes the API's form of an #EnvSource.
_#ValueFrom: {
	source:   _
	variable: _
	out: {
		if source != _|_ if len([for k, _ in source if k == "secret" || k == "configMap" || k == "field" {k}]) == 0 {_incomplete["env.\(variable) needs exactly one of secret, configMap and field"]}
		if source.secret != _|_ {secretKeyRef: source.secret}
		if source.configMap != _|_ {configMapKeyRef: source.configMap}
		if source.field != _|_ {fieldRef: fieldPath: source.field}
	}
}

// _#EnvFromSource makes the API's form of an #EnvFrom, which is written at.
_#EnvFromSource: {
	source:  _
	isNamed: _
	at:      string
	let Ref = {
		ref: string
		out: {
			name: ref
			if source.optional != _|_ {optional: source.optional}
		}
	}
	out: {
		if len([for k, _ in source if k == "secret" || k == "configMap" {k}]) != 1 if isNamed {error("\(at) needs exactly one of secret and configMap")}
		for k, _ in source if k == "secret" {secretRef: (Ref & {ref: source.secret}).out}
		for k, _ in source if k == "configMap" {configMapRef: (Ref & {ref: source.configMap}).out}
		if source.prefix != _|_ {prefix: source.prefix}
	}
}
