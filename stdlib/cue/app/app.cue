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
// The Jsonnet equivalent is writ.libsonnet, which renders the same documents.
package app

import "list"

// #App is a stateless service: a Deployment, a Service for its ports, and its
// dependencies. Connections to anything that is not a declared dependency are
// denied.
#App: {
	#Worker
	name: _

	// ports are the container ports, exposed through the Service. Public ones
	// are also reachable from the host.
	ports: [#PortName]: #Port
	_ports: ports

	// offer lets other namespaces depend on the Service, and pins it to the workload.
	offer?: #Offer

	// address has each port's address for use in other apps' dependencies. In
	// dependencies: web: service: web.address.http the first web shadows the
	// second, so give the dependency another name:
	// dependencies: front: service: web.address.http
	address: (_#Address & {"name": name, "ports": ports, namespace: _meta.namespace}).out

	namespace?: _
	_meta:      _
	_selector:  _
	documents: {
		...
		if offer != _|_ {
			"offer": (_#OfferDocument & {meta: _meta & {"name": name}, terms: offer, backend: {kind: "Deployment", "name": name}}).out
		}
		if len(ports) > 0 {
			service: {
				apiVersion: "v1"
				kind:       "Service"
				metadata: _meta & {"name": name}
				spec: {
					...
					if list.Contains([for _, p in ports {p.public}], true) {type: "NodePort"}
					selector: _selector
					"ports": [for n in list.SortStrings([for n, _ in ports {n}]) {
						"name":     n
						port:       ports[n].port
						targetPort: n
						protocol:   ports[n].protocol
						if ports[n].nodePort != _|_ {nodePort: ports[n].nodePort}
					}]
				}
			}
		}
	}
}

// #Worker is a Deployment without a Service. Connections to anything that is
// not a declared dependency are denied.
#Worker: {
	#Workload
	name: _

	// replicas is the number of pods.
	replicas: *1 | (int & >=0 & <=2147483647) | error("replicas must be an integer, 0 or more")

	// probes is the readiness probe, with optional liveness (live) and startup
	// (start) probes.
	probes?: #Probes

	// _ports are what the pods listen on, by name.
	_ports: [string]: #Port

	_kind:     "Deployment"
	_meta:     _
	_selector: _
	_template: _
	_container: {
		...
		if len(_ports) > 0 {
			ports: [for n in list.SortStrings([for n, _ in _ports {n}]) {
				"name":        n
				containerPort: _ports[n].target
				protocol:      _ports[n].protocol
			}]
		}
		if probes != _|_ {
			(_#Checks & {"probes": probes, "ports": _ports}).out
		}
	}
	documents: {
		...
		deployment: {
			apiVersion: "apps/v1"
			kind:       "Deployment"
			metadata: _meta & {"name": name}
			spec: {
				...
				"replicas": replicas
				selector: matchLabels: _selector
				template: _template
			}
		}
	}
}
