package app

import (
	"list"
	"strings"
)

// #Ingress routes HTTP requests from outside the cluster to one port.
#Ingress: {
	// name is the name of the Ingress. It defaults to the app's.
	name?: #ObjectName
	// host is a DNS name, which may start with "*.", or "" for every host.
	host!: string
	// aliases are further hosts.
	aliases: [...string]
	// path is the prefix of the routed paths.
	path: *"/" | =~"^/" | error("a path must begin with /")
	// port names one of the app's ports.
	port: *"http" | string | error("must be a name of ports")
	// class names an IngressClass. It defaults to the environment's Gateway, which gets
	// an HTTPRoute instead of an Ingress, or else to the cluster's class.
	class?: #ObjectName
	// tls serves the hosts over HTTPS. It needs an issuer or a secret. A Gateway
	// uses neither, because its listener has the certificate.
	tls?: {
		// issuer has the certificate issued and renewed. On Kubernetes it names a
		// ClusterIssuer of cert-manager; Writ's cluster uses its own ACME authority.
		issuer?: #ObjectName
		if issuer == _|_ {secret!: _}

		// secret names the Secret that has the certificate. With an issuer, it defaults
		// to the name of the Ingress followed by "-tls".
		secret?: #ObjectName
	}
	// annotations configure the Ingress controller or a certificate issuer.
	annotations?: [string]: string
}

_#IngressDocument: {
	#spec:    _
	#service: _
	#ports:   _
	#meta:    _
	#compat:  _
	let Port = [if #compat.ingressPort != _|_ {number: #ports[#spec.port].port}, {name: #spec.port}][0]
	let Hosts = [#spec.host, for h in #spec.aliases {h}]
	let Name = [if #spec.name != _|_ {#spec.name}, #service][0]
	let Ports = list.SortStrings([for n, _ in #ports {n}])
	out: {
		apiVersion: "networking.k8s.io/v1"
		kind:       "Ingress"
		// The null is not rendered. It marks the Ingresses that a Gateway's route may replace.
		status: null
		metadata: #meta & {
			...
			name: Name
			if #spec.annotations != _|_ {annotations: #spec.annotations}
			if #spec.tls.issuer != _|_ {annotations: "cert-manager.io/cluster-issuer": #spec.tls.issuer}
		}
		spec: {
			...
			if !list.Contains(Ports, #spec.port) if #service != "" {error("ingress.port: no port is named \("\(#spec.port)"); ports has [\(strings.Join(Ports, ", "))]")}
			if #spec.class != _|_ {ingressClassName: #spec.class}
			if #spec.tls != _|_ {
				let Secret = [if #spec.tls.issuer != _|_ if #spec.tls.secret == _|_ {"\(Name)-tls"}, #spec.tls.secret][0]
				tls: [{hosts: [for h in Hosts if h != "" {h}, ...], secretName: Secret}, ...]
			}
			rules: [for h in Hosts {
				if h != "" {host: h}
				http: paths: [{path: #spec.path, pathType: *"Prefix" | string, backend: service: {name: #service, port: Port}}, ...]
			}, ...]
		}
	}
}
