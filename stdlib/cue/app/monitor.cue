package app

import (
	"list"
	"strings"
)

// #Metrics is where each pod serves Prometheus metrics.
#Metrics: {
	// port is the name of one of ports, or the number of a container port.
	port!: #MonitorPort
	// path defaults to /metrics.
	path?: =~"^/" | error("a path must begin with /")
}

// #Status is where each pod serves a status message. Its first line is shown.
#Status: {
	// port defaults to the port of metrics, and otherwise to "http".
	port?: #MonitorPort
	// path defaults to /statusz.
	path?: =~"^/" | error("a path must begin with /")
}

// #MonitorPort is the name or number of a port.
#MonitorPort: (=~"^[a-z0-9]([-a-z0-9]{0,13}[a-z0-9])?$" & =~"[a-z]") | (int & >=1 & <=65535) |
	error("must be a name of ports, or a number from 1 to 65535")

// #Alert fires while an expression has a result.
#Alert: {
	// expr is PromQL over the workload's own series. It is required unless disabled is true.
	expr?: string
	// for is how long expr must hold before the alert fires, such as "5m".
	"for"?: string
	// severity is "critical", "warning" (the default) or "info".
	severity?: "critical" | "warning" | "info" | error("severity must be \"critical\", \"warning\" or \"info\"")
	// summary is one line, which may contain {{ $value }} and {{ $labels.NAME }}.
	summary?: string
	// disabled turns the alert off, also a default one.
	disabled?: bool
}

// _#Endpoint resolves the port of #Metrics or #Status.
_#Endpoint: {
	#at:     string
	#name:   _
	#spec:   _
	#port:   _
	#ports:  _
	#compat: _
	let Names = list.SortStrings([for n, _ in #ports {n}])
	let IsName = "\(#port)" =~ "[a-z]"
	out: {
		...
		if IsName if !list.Contains(Names, #port) if #name != "" {error("\(#at).port: no port is named \("\(#port)"); use a number, or one of ports: [\(strings.Join(Names, ", "))]")}
		port: [if IsName if #compat.containerPortNames != _|_ || #compat.containerPorts != _|_ {#ports[#port].target}, #port][0]
		if #spec.path != _|_ {path: #spec.path}
	}
}
