// Package app turns short descriptions of applications into their documents.
//
//	import "writ.dev/app"
//
//	web: app.#App & {
//		name:  "web"
//		image: "web@sha256:…"
//		ports: http: {port: 8080, public: true}
//		dependencies: api: service: "api:8080"
//		probes: http: path: "/healthz"
//	}
//
// A team's own default for an option takes precedence over the library's. This needs
// Writ's evaluator: in the cue command, two defaults conflict.
//
//	#Ours: app.#App & {replicas: *2 | int}
//
// Such a template may leave options incomplete, as long as it sets no name.
//
// The Jsonnet equivalent is writ.libsonnet, which renders the same documents.
package app

// #App is a stateless service: a Deployment, a Service for its ports, and its
// dependencies. Connections to anything that is not a declared dependency are
// denied.
#App: {
	#Server
	_kind: "Deployment"
}

// #StatefulApp is an #App whose pods keep their names and volumes: a StatefulSet
// with a headless Service.
#StatefulApp: {
	#Server
	name: _

	// volumes are persistent directories. Each pod has its own.
	volumes: [#Name]: #Volume

	_kind:       "StatefulSet"
	_claims:     volumes
	_compat:     _
	_service:    _
	_hasService: _
	documents: {
		...
		statefulSet: {
			...
			spec: {
				...
				if _hasService {serviceName: _service}
				if len(volumes) > 0 {
					volumeClaimTemplates: [for n in (_#Keys & {#of: volumes, #compat: _compat}).out {
						metadata: {"name": n, ...}
						spec: volumes[n]._spec
					}, ...]
				}
			}
		}
	}
}

// #Worker is a Deployment without a Service. Connections to anything that is
// not a declared dependency are denied.
#Worker: {
	#Replicated
	_kind: "Deployment"
}

// #Server is what #App and #StatefulApp have in common.
#Server: {
	#Replicated

	// name is the name of all documents. That of a Service has no dots.
	name: #Name

	// ports are the container ports, exposed through the Service. Public ports
	// are also reachable from the host.
	ports: [#PortName]: #Port
	_ports: ports

	// allPorts lets a dependency on "NAME:*" reach every port of the pods, listed or not.
	// The Service is then headless. On Writ's cluster its name still has one fixed address;
	// on Kubernetes, and for a StatefulSet, it resolves to the addresses of the ready pods.
	allPorts?: bool
	// aliases are further host names. Each is a Service, and needs its own dependency.
	aliases?: [...#Name]

	// ingress routes HTTP requests from outside the cluster to a port.
	ingress?: #Ingress

	// offer lets other namespaces depend on the Service, and pins it to the workload.
	offer?: #Offer

	// address has each port's address for use in other apps' dependencies. In
	// dependencies: web: service: web.address.http the first web shadows the
	// second, so give the dependency another name:
	// dependencies: front: service: web.address.http
	address: (_#Address & {"name": _service, "ports": ports, namespace: _meta.namespace}).out

	namespace?: _
	_kind:      _
	_meta:      _
	_selector:  _
	_compat:    _
	_service: [if _compat.service != _|_ if _compat.service != false {_compat.service}, name][0]
	_hasService: [if _compat.service != _|_ {_compat.service != false}, true][0]
	documents: {
		...
		if offer != _|_ {
			"offer": (_#OfferDocument & {meta: _meta & {"name": _service}, terms: offer, backend: {kind: _kind, "name": name}}).out
		}
		let IsHeadless = [if allPorts != _|_ if allPorts {true}, _kind == "StatefulSet"][0]
		let IsStable = IsHeadless && _kind != "StatefulSet"
		if aliases != _|_ for alias in aliases {
			if len(ports) == 0 && !IsHeadless if name != "" {error("aliases need ports or allPorts")}
			"alias-\(alias)": (_#AliasService & {#meta: _meta & {"name": alias}, #selector: _selector, #ports: ports, #headless: IsHeadless, #stable: IsStable}).out
		}
		if _hasService if len(ports) > 0 || IsHeadless {
			let Selector = [if _compat.serviceSelector != _|_ {_compat.serviceSelector}, _selector][0]
			(_#Services & {#name: _service, #meta: _meta, #compat: _compat, #selector: Selector, #ports: ports, #headless: IsHeadless, #stable: IsStable, #byName: true}).out
		}
		if ingress != _|_ {
			"ingress": (_#IngressDocument & {#spec: ingress, #service: _service, #compat: _compat, #ports: ports, #meta: _meta}).out
		}
	}
}

// #Replicated is what #App, #StatefulApp and #Worker have in common.
#Replicated: {
	#Workload
	name: _

	// replicas is the number of pods. null leaves it to an autoscaler that is
	// defined elsewhere.
	replicas: *1 | (int & >=0 & <=2147483647) | null | error("replicas must be an integer, 0 or more")
	// autoscale adds a HorizontalPodAutoscaler. It excludes replicas, unless that is a default.
	autoscale?: #Autoscale
	// disruptionBudget adds a PodDisruptionBudget.
	disruptionBudget?: #DisruptionBudget

	// canary tests a few pods of each new version before the old pods are replaced.
	// A #StatefulApp cannot have one.
	canary?: #Canary

	// migrate runs a command before each new version starts.
	migrate?: #Migration

	// probes is the readiness probe, with optional liveness (live) and startup
	// (start) probes.
	probes?: #Probes

	_ports:    _
	_kind:     _
	_meta:     _
	_selector: _
	_template: _
	_compat:   _
	_migration: {if migrate != _|_ {spec: migrate}, ...}
	_canary: {if canary != _|_ {enabled: true}, ...}
	_container: {
		...
		if len(_ports) > 0 && _compat.containerPorts == _|_ {
			ports: [for n in (_#Keys & {#of: _ports, #compat: _compat}).out {
				...
				if _compat.containerPortNames == _|_ {"name": n}
				containerPort: _ports[n].target & int
				if _compat.protocol == _|_ || _ports[n].protocol != "TCP" {protocol: _ports[n].protocol}
			}, ...]
		}
		if probes != _|_ {
			(_#Checks & {#probes: probes, #ports: _ports, #isNamed: name != ""}).out
		}
	}
	documents: {
		...
		({Deployment: "deployment", StatefulSet: "statefulSet"}[_kind]): {
			apiVersion: "apps/v1"
			kind:       _kind
			metadata: _meta & {"name": name}
			if canary != _|_ {metadata: annotations: {"writ.dev/canary": (_#CanaryText & {#spec: canary, #kind: _kind}).out, ...}}
			spec: {
				...
				if autoscale == _|_ if replicas != null {"replicas": replicas}
				selector: {matchLabels: _selector, ...}
				template: _template
			}
		}
		if autoscale != _|_ {
			let IsFixed = (replicas & (replicas + 1)) == _|_ && (replicas & (replicas - 1)) == _|_
			if (replicas & null) == _|_ if IsFixed {error("autoscale excludes replicas: set autoscale.min instead")}
			autoscaler: (_#Autoscaler & {#spec: autoscale, #kind: _kind, #meta: _meta & {"name": name}}).out
		}
		if disruptionBudget != _|_ {
			"disruptionBudget": {
				apiVersion: "policy/v1"
				kind:       "PodDisruptionBudget"
				metadata: _meta & {"name": name}
				spec: {
					...
					if len(disruptionBudget) != 1 if name != "" {error("disruptionBudget needs exactly one of minAvailable and maxUnavailable")}
					for k, v in disruptionBudget {(k): v}
					selector: {matchLabels: _selector, ...}
				}
			}
		}
	}
}
