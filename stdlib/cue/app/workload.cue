package app

import (
	"crypto/sha256"
	"encoding/hex"
	"list"
	"strings"
)

// An error about an absent option has the condition name != "". It is undecided in a
// team's template, which has no name, and whose apps may still add the option.

// #Workload has the fields that all workloads share: image, configuration and
// dependencies. Use #App, #StatefulApp, #Worker, #Job or #CronJob.
#Workload: {
	#Container

	// name is the name of all documents.
	name!: #WorkloadName
	// namespace is the namespace of all documents. It defaults to the
	// environment's or the project's.
	namespace?: #Name

	// config are files by name, mounted read-only in configDir.
	config: [#FileName]: string
	configDir: *"/etc/\(name)" | (string & !="") | error("a path must be a non-empty string")
	// configUpdate says what a change of config does. "restart", the default, replaces
	// the pods. With "live" they get the new files, and must read them again.
	configUpdate?: "restart" | "live" | error("configUpdate must be \"restart\" or \"live\"")
	// mounts are volumes by name: Secrets, ConfigMaps, claims or emptyDirs.
	// The volume of the config files is named "config".
	mounts: [#Name]: #Mount

	// dependencies are the services that the pods may reach. Keys are free.
	// All other connections are denied.
	dependencies: [#Name]: #Dependency

	// metrics is where the pods serve Prometheus metrics.
	metrics?: #Metrics
	// status is where the pods serve a status message.
	status?: #Status
	// alerts are by name, such as HighErrorRate. One with the name of a default
	// alert replaces it.
	alerts?: [string]: #Alert

	// sidecars start first and run as long as the main container (Kubernetes 1.29 or later).
	sidecars?: [#Name]: #Sidecar
	// initContainers run to completion in order, after the sidecars have started.
	initContainers?: [...#InitContainer]
	// securityContext applies to every container.
	securityContext?: #SecurityContext
	// podSecurity gives the pod and all its containers what the Pod Security level
	// "restricted" requires, unless other options set those fields. The user and
	// fsGroup then default to 65532.
	podSecurity?: "restricted" | error("podSecurity must be \"restricted\"")
	// rbac grants the pods access to the cluster's API, and adds a Dependency on it.
	rbac?: #RBAC
	// pod sets any field of Kubernetes' PodSpec. Lists are appended to the
	// library's, objects are merged one level deep, and other values replace.
	pod?: {...}

	// gracePeriod is the termination grace period in seconds.
	gracePeriod?: #Seconds
	// labels are added to every document.
	labels: [string]: string
	// compat keeps the shape of imported objects. Jsonnet has only its field service.
	compat?: #Compat

	// _kind is that of the workload's own document.
	_kind: string
	_compat: {if compat != _|_ {compat}, ...}
	_selector: [if _compat.selector != _|_ {_compat.selector}, {"app.kubernetes.io/name": name}][0]
	_account: [if _compat.serviceAccount != _|_ {_compat.serviceAccount}, name][0]
	_hasAccount: [if _compat.serviceAccount != _|_ {_compat.serviceAccount != false}, true][0]
	_meta: {
		...
		if namespace != _|_ {"namespace": namespace}
		if _compat.selector == _|_ {"labels": {labels, _selector}}
		if _compat.selector != _|_ if len(labels) > 0 {"labels": labels}
	}
	// _ports are what the pods listen on, by name.
	_ports: {...}
	// _config describes the ConfigMap. Its name has the digest if old and new pods run
	// together in a canary.
	_config: {
		if len(config) > 0 {
			[{
				isLive: [if configUpdate != _|_ {configUpdate == "live"}, false][0]
				digest: hex.Encode(sha256.Sum256(strings.Join(list.SortStrings([for n, text in config {"\(n)=\(text)\n"}]), "")))
				suffix: [if !isLive if _canary.enabled != _|_ {"-\(strings.SliceRunes(digest, 0, 10))"}, ""][0]
			}][0]
		}
	}
	_canary: {...}
	_migration: {...}
	_inherited: _

	_isNamed: name != ""
	let Named = {_isNamed: name != ""}
	sidecars?: [#Name]: Named
	initContainers?: [...Named]

	// _claims are a StatefulSet's volume claim templates.
	_claims: {...}
	_container: {
		...
		"name": strings.Replace(name, ".", "-", -1)
		if len(config)+len(mounts)+len(_claims) > 0 {
			volumeMounts: [
				if len(config) > 0 {"name": "config", mountPath: configDir, readOnly: true, ...},
				for m in (_#VolumeMounts & {#mounts: mounts, #compat: _compat}).out {m},
				for m in (_#VolumeMounts & {#mounts: _claims, #compat: _compat}).out {m},
				...,
			]
		}
		if securityContext != _|_ {_security}
	}
	_security: {
		if securityContext != _|_ for k, v in securityContext if k != "fsGroup" {"securityContext": {(k): v, ...}}
	}
	container?: _
	_pod: {
		...
		if _hasAccount {serviceAccountName: _account}

		// A plain reference lets CUE share the value. A condition inside the list
		// would evaluate the container again.
		if container == _|_ {containers: [_container, ...]}
		if container != _|_ {containers: [(_#Extend & {#base: _container, #with: container}).out, ...]}
		let Populated = [for n, m in mounts if m.populate != _|_ if m.populate {n}]
		if sidecars != _|_ || initContainers != _|_ || len(Populated) > 0 {
			"initContainers": [
				for n in list.SortStrings(Populated) {
					(_#Populate & {#name: n, #mount: mounts[n], #isRestricted: podSecurity != _|_, #users: [if container.securityContext.runAsUser != _|_ {container.securityContext.runAsUser}, if securityContext.runAsUser != _|_ {securityContext.runAsUser}], #container: {image: _container.image, if container.imagePullPolicy != _|_ {imagePullPolicy: container.imagePullPolicy}}}).out
				},
				if sidecars != _|_ for n in list.SortStrings([for n, _ in sidecars {n}]) {
					(_#Auxiliary & {#spec: sidecars[n], #fields: {_security, "name": n, restartPolicy: "Always"}}).out
				},
				if initContainers != _|_ for c in initContainers {
					(_#Auxiliary & {#spec: c, #fields: {_security, "name": c.name}}).out
				},
				...,
			]
		}
		if len(config)+len(mounts) > 0 {
			volumes: [
				if len(config) > 0 {"name": "config", configMap: {"name": "\(name)-config\(_config.suffix)", ...}},
				for n in (_#Keys & {#of: mounts, #compat: _compat}).out {
					"name": n
					(_#Volume & {mount: mounts[n], owner: name, at: "mounts.\(n)"}).out
				},
				...,
			]
		}
		if securityContext.fsGroup != _|_ {"securityContext": {fsGroup: securityContext.fsGroup, ...}}
		if gracePeriod != _|_ {terminationGracePeriodSeconds: gracePeriod}
	}
	_template: {
		...
		if len(labels)+len(_selector)+len(config)+len(dependencies) > 0 {
			metadata: {
				...
				"labels": {labels, _selector}
				for _, d in dependencies if d.class != _|_ || d.use != _|_ {annotations: {"writ.dev/bindings": "true", ...}}
				if len(config) > 0 if !_config.isLive {annotations: {"config-digest": _config.digest, ...}}
			}
		}
		if pod == _|_ {spec: _pod}
		if pod != _|_ {spec: (_#Extend & {#base: _pod, #with: pod}).out}
		if podSecurity != _|_ {spec: _#RestrictedPod}
	}

	// documents are the rendered objects. They are open: set here any field
	// that the options above do not cover.
	documents: {
		...
		_check: [for k, d in documents if d.apiVersion == _|_ {(_#CheckOverride & {#key: k, #documents: documents}).out}]
		if _hasAccount {
			serviceAccount: {
				...
				apiVersion: "v1"
				kind:       "ServiceAccount"
				metadata: _meta & {"name": _account}
			}
		}
		if len(config) > 0 {
			configMap: {
				...
				apiVersion: "v1"
				kind:       "ConfigMap"
				metadata: _meta & {"name": "\(name)-config\(_config.suffix)"}
				if _config.isLive {metadata: annotations: {"writ.dev/config-update": "live", ...}}
				data: config
			}
		}
		if metrics != _|_ || status != _|_ || alerts != _|_ {
			// The list keeps CUE from preparing these fields for apps without a Monitor.
			[{monitor: {
				apiVersion: "writ.dev/v1alpha1"
				kind:       "Monitor"
				metadata: _meta & {"name": name}
				spec: {
					...
					workload: {kind: _kind, "name": name}
					if metrics != _|_ {
						"metrics": (_#Endpoint & {#at: "metrics", #name: name, #spec: metrics, #port: metrics.port, #ports: _ports, #compat: _compat}).out
					}
					if status != _|_ {
						let Port = [if status.port != _|_ {status.port}, if metrics != _|_ {metrics.port}, "http"][0]
						"status": (_#Endpoint & {#at: "status", #name: name, #spec: status, #port: Port, #ports: _ports, #compat: _compat}).out
					}
					if alerts != _|_ {"alerts": alerts}
				}
			}}][0]
		}
		if _migration.spec != _|_ {
			[{migrate: (_#MigrationDocuments & {
				#name:   name
				#spec:   _migration.spec
				#labels: labels
				#options: {
					_inherited
					"config":       config
					"configDir":    configDir
					"mounts":       mounts
					"dependencies": dependencies
					if namespace != _|_ {"namespace": namespace}
					if sidecars != _|_ {"sidecars": sidecars}
					if initContainers != _|_ {"initContainers": initContainers}
					if securityContext != _|_ {"securityContext": securityContext}
					if podSecurity != _|_ {"podSecurity": podSecurity}
					if rbac != _|_ {"rbac": rbac}
					if pod != _|_ {"pod": pod}
					if gracePeriod != _|_ {"gracePeriod": gracePeriod}
				}
			}).out}][0]
		}
		if rbac != _|_ {
			if !_hasAccount {error("rbac needs a ServiceAccount: remove compat.serviceAccount")}
			(_#Roles & {#rbac: rbac, #name: name, #account: _account, #meta: _meta}).out
			if len([for _, d in dependencies if d.service != _|_ if d.service =~ "^default/kubernetes:" {d}]) == 0 {
				(_#Edges & {consumer: {kind: _kind, "name": name}, meta: _meta, uses: "kubernetes-api": service: "default/kubernetes:443"}).out
			}
		}
		(_#Edges & {consumer: {kind: _kind, "name": name}, meta: _meta, uses: dependencies}).out
	}
}
