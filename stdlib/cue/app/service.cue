package app

import (
	"list"
	"regexp"
	"strconv"
	"strings"
)

// #Service adds a Service and dependencies to a workload that is defined
// without this library.
//
//	store: app.#Service & {
//		name:     "store"
//		selector: app: "store"
//		ports: redis: port: 6379
//		dependencies: audit: service: "audit:8080"
//	}
#Service: {
	// name is the name of the Service and the prefix of the Dependencies' names.
	name!: #Name
	// namespace is the namespace of all documents. It defaults to the
	// environment's or the project's.
	namespace?: #Name
	// workload names the workload that uses the dependencies.
	workload: {
		kind:   *"Deployment" | "StatefulSet" | "DaemonSet" | "ReplicaSet" | "ReplicationController" | "Job" | "CronJob" | "Pod" | error("kind must be Deployment, StatefulSet, DaemonSet, ReplicaSet, ReplicationController, Job, CronJob or Pod")
		"name": *name | =~"^[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?$" | error("the name of an object is lower-case letters, digits, '-' and '.'")
	}
	// selector is the Service's label selector.
	selector: [string]: string
	// ports are the Service's ports. Without any, no Service is rendered.
	ports: [#Name]: #Port
	// offer lets other namespaces depend on the Service, and pins it to the workload.
	offer?: #Offer
	// headless omits the cluster IP, so that the name resolves to the pods.
	headless: *false | bool | error("headless must be true or false")
	// dependencies are the services that the workload may reach. Keys are free.
	dependencies: [#Name]: #Dependency
	// labels are added to every document.
	labels: [string]: string

	// address has each port's address for use in other apps' dependencies:
	// service: store.address.redis
	address: (_#Address & {"name": name, "ports": ports, namespace: _meta.namespace}).out

	_meta: {
		...
		if namespace != _|_ {"namespace": namespace}
		if len(labels) > 0 {"labels": labels}
	}

	// documents are the rendered objects. They are open: set here any field
	// that the options above do not cover.
	documents: {
		...
		_check: [for k, d in documents if d.apiVersion == _|_ {(_#CheckOverride & {#key: k, #documents: documents}).out}]
		if offer != _|_ {
			"offer": (_#OfferDocument & {meta: _meta & {"name": name}, terms: offer, backend: workload}).out
		}
		if len(ports) > 0 {
			if len(selector) == 0 if name != "" {error("ports need a selector: the labels of the pods that serve")}
			(_#Services & {#name: name, #meta: _meta, #selector: selector, #ports: ports, #headless: headless, #stable: false, #byName: false}).out
		}
		if len(ports)+len(dependencies) == 0 if name != "" {error("a service needs ports or dependencies")}
		(_#Edges & {consumer: workload, meta: _meta, prefix: name, uses: dependencies}).out
	}
}

// _#Services makes the Service for all ports. Kubernetes publishes every port of a
// NodePort Service, so public ports get a second one unless all are public.
_#Services: {
	#name:     _
	#meta:     _
	#selector: _
	#ports:    _
	#headless: _
	#compat: {...}

	// #stable asks for one fixed address, although the Service is headless.
	#stable: _

	// #byName says that the container's ports have the same names.
	#byName: _
	let Names = [if #compat.sorted != _|_ {[for n, _ in #ports {n}]}, list.SortStrings([for n, _ in #ports {n}])][0]
	let Public = [for n in Names if #ports[n].public {n}]
	let Split = len(Public) > 0 && (#headless || len(Public) < len(Names))
	out: {
		for key in ["service", if Split {"publicService"}] let second = key != "service" {
			(key): {
				apiVersion: "v1"
				kind:       "Service"
				if !second {metadata: #meta & {name: #name, ...}}
				if !second && #stable {metadata: _stableMeta}
				if second {metadata: #meta & {name: regexp.Find("^.{1,56}", #name) + "-public", ...}}
				spec: {
					...
					if len(Public) > 0 && second == Split {type: *"NodePort" | "LoadBalancer"}
					if #headless && !second {clusterIP: "None"}
					selector: #selector
					ports: [for n in Names let p = #ports[n] if !second || p.public {
						...
						if #compat.servicePortNames == _|_ {name: n}
						port: p.port
						if #byName && #compat.targetPort == _|_ {targetPort: n}
						if !#byName {targetPort: p.target}
						if #compat.targetPort != _|_ if #compat.targetPort == "target" {targetPort: p.target}
						if #compat.protocol == _|_ || p.protocol != "TCP" {protocol: p.protocol}
						if p.appProtocol != _|_ {appProtocol: p.appProtocol}
						if p.nodePort != _|_ if second == Split || !p.public {nodePort: p.nodePort}
					}, ...]
				}
			}
		}
	}
}

_stableMeta: {annotations: {"writ.dev/stable-address": "true", ...}, ...}

// _#AliasService makes a Service with another name for the same ports. It publishes none.
_#AliasService: {
	#meta:     _
	#selector: _
	#ports:    _
	#headless: _
	#stable:   _
	out: {
		apiVersion: "v1"
		kind:       "Service"
		metadata:   #meta
		if #stable {metadata: _stableMeta}
		spec: {
			...
			if #headless {clusterIP: "None"}
			selector: #selector
			ports: [for n in list.SortStrings([for n, _ in #ports {n}]) let p = #ports[n] {
				name:       n
				port:       p.port
				targetPort: n
				protocol:   p.protocol
				if p.appProtocol != _|_ {appProtocol: p.appProtocol}
			}, ...]
		}
	}
}

// #Offer says who in other namespaces may depend on a service.
#Offer: {
	// class makes the service an instance of a ServiceClass.
	class?: #Name
	// visibility has entries "//namespace:workload", "//namespace:*" or "public".
	visibility?: [...string]
	// approval is "auto" (the default), or "manual" if each consumer also needs
	// the owner to approve it.
	approval?: "auto" | "manual" | error("approval must be \"auto\" or \"manual\"")
}

_#OfferDocument: {
	meta: {...}
	terms: {...}
	backend: {kind: string, name: string}
	out: {
		apiVersion: "writ.dev/v1alpha1"
		kind:       "Offer"
		metadata:   meta
		spec: {
			...
			"backend": workload: backend
			for k, v in terms {(k): v}
		}
	}
}

// #Port is a port that the pods listen on.
#Port: {
	// port is the Service port, and target the container port. In a #Service,
	// target may be a name.
	port!:    #PortNumber
	target:   *port | (int & >=1 & <=65535) | =~"^[-a-z0-9]*[a-z][-a-z0-9]*$" | error("target must be a number from 1 to 65535, or a port name")
	protocol: *"TCP" | "UDP" | "SCTP" | error("protocol must be \"TCP\", \"UDP\" or \"SCTP\"")
	// appProtocol is a hint for proxies, such as "kubernetes.io/h2c".
	appProtocol?: string
	// public makes the port reachable from the host, at nodePort when given. If
	// other ports are private, the Service NAME-public publishes it.
	public:    *false | bool | error("public must be true or false")
	nodePort?: int & >=0 & <=65535 | error("nodePort must be a port number, on most clusters from 30000 to 32767")
}

// #ServicePort is a port of a service: "name:port" or "namespace/name:port", the
// port a name or a number; or an address that an #App or #Service has. The
// cluster's API is "default/kubernetes:443". A name with a dot is outside the
// cluster: "api.example.com:443", "*.example.com:443", "192.0.2.7:5432" or
// "192.0.2.0/24:5432", with "/UDP" after the port for UDP. "*:443" is any public
// host. Outside the cluster, the port may be a list such as "80,443", or "*" for all.
// "name:*" is every port of an app that sets allPorts.
#ServicePort: =~"^([a-z0-9][-a-z0-9]*/)?[a-z0-9][-a-z0-9]*:([*]|[a-z0-9][-a-z0-9]*)$|^([*]|[-*a-z0-9]+[.][-.a-z0-9]*(/[0-9]+)?):([*]|[0-9]{1,5}(,[0-9]{1,5})*)(/UDP)?$" |
	error("a service is written \"name:port\", \"namespace/name:port\", or outside the cluster \"host.example.com:443\" or \"192.0.2.0/24:123/UDP\", or \"*:443\" for any public host")

// #Dependency declares the use of a service, or of an instance of a class.
#Dependency: {
	service?: #ServicePort
	// use is an #Instance, or its name. In db: {use: db} the dependency shadows the
	// instance, so give the two fields different names.
	use?: #Name | {...} | error("use is an instance or its name")
	// env sets variables from the binding. A value is an entry, such as "uri", or
	// text with entries, such as "${host}:${port}". A service has host, port and url.
	env?: [string]: string
	// rotate replaces the credentials of a class whenever its value changes.
	rotate?: string
	// class names a ServiceClass. Without use, it is a shorthand for an instance that is
	// named after the app and the dependency. The credentials appear in /bindings/NAME.
	class?: #Name
	// instance is "dedicated" (the default), "shared", "exact" or "any".
	instance?: "dedicated" | "shared" | "exact" | "any" | error("instance must be \"dedicated\", \"shared\", \"exact\" or \"any\"")
	// offer names the exact instance.
	offer?: {namespace?: #Name, name!: #Name}
	// where has the labels that any instance must have.
	where?: [string]: string
	// key tells the shared instances of a namespace apart.
	key?: #Name
	// params are the parameters of a dedicated or shared instance.
	params?: {...}
	// deletionPolicy is "delete" to delete the instance's data with it.
	deletionPolicy?: "retain" | "delete" | error("deletionPolicy must be \"retain\" or \"delete\"")
	// start is "ready" to delay the pods until the service has a ready
	// endpoint, or "none" (the default).
	start?: "none" | "ready" | error("start must be \"none\" or \"ready\"")
}

// _#Edges makes the Dependency documents of a consumer.
_#Edges: {
	consumer: {kind: string, name: string}
	// prefix begins their names.
	prefix: string | *consumer.name
	meta:   _
	uses:   _
	out: {
		for n, d in uses {
			"dependency-\(n)": {
				apiVersion: "writ.dev/v1alpha1"
				kind:       "Dependency"
				metadata: meta & {name: "\(prefix)-\(n)", ...}
				for k, v in d if k == "rotate" {metadata: {annotations: {"writ.dev/rotate": v, ...}, ...}}
				spec: {
					...
					"consumer": consumer
					let HasClass = len([for k, _ in d if k == "class" || k == "use" {k}]) > 0
					if HasClass == (len([for k, _ in d if k == "service" {k}]) > 0) if prefix != "" {error("dependencies.\(n) needs either a service or a class, or an instance in use")}
					for k, v in d if k == "service" {
						let IsExternal = strings.Contains(v, ".") || strings.HasPrefix(v, "*")
						if !IsExternal {target: "service": (_#Target & {service: v}).out}
						if IsExternal {target: external: (_#External & {service: v}).out}
					}
					if HasClass {bindingName: n}
					for k, v in d if k != "start" && k != "service" && k != "env" {
						if !HasClass if prefix != "" {error("dependencies.\(n).\(k) needs a class")}
						if k == "deletionPolicy" {deletionPolicy: v}
						if k == "use" {target: (_#UseTarget & {#use: v, #meta: meta, #at: "dependencies.\(n)"}).out}
						if k != "deletionPolicy" && k != "rotate" && k != "use" {target: (k): v}
					}
					if d.env != _|_ {env: d.env}
					if d.start != _|_ {start: d.start}
				}
			}
		}
	}
}

// _#Target takes "namespace/name:port" apart.
_#Target: {
	service: string
	let Parts = regexp.FindSubmatch("^(([^/]*)/)?([^:]*):(.*)$", service)
	out: {
		if len(Parts) == 5 {
			if Parts[2] != "" {namespace: Parts[2]}
			name: Parts[3]
			ports: [Parts[4], ...]
		}
	}
}

// _#External parses "host:ports" or "CIDR:ports", with an optional "/UDP".
_#External: {
	service: string
	let Parts = regexp.FindSubmatch("^([^:]*):([*]|[0-9]+(?:,[0-9]+)*)(/UDP)?$", service)
	out: {
		if len(Parts) == 4 {
			if Parts[1] =~ "/" {cidr: Parts[1]}
			if Parts[1] =~ "^[.0-9]+$" {cidr: "\(Parts[1])/32"}
			if Parts[1] !~ "/|^[.0-9]+$" {host: strings.TrimRight(Parts[1], ".")}
			if Parts[2] == "*" {allPorts: true}
			if Parts[2] != "*" {ports: [for p in strings.Split(Parts[2], ",") {strconv.Atoi(p)}, ...]}
			if Parts[3] != "" {protocol: "UDP"}
		}
	}
}

// _#Address builds "namespace/name:port" for each port.
_#Address: {
	name:       _
	namespace?: string
	ports:      _
	out: {
		for n, _ in ports {
			if namespace != _|_ {(n): "\(namespace)/\(name):\(n)"}
			if namespace == _|_ {(n): "\(name):\(n)"}
		}
	}
}
