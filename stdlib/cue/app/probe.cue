package app

import (
	"list"
	"strings"
)

// #Probe is a health check with exactly one of http, tcp and exec.
#Probe: {
	// http sends a GET request and expects a status from 200 to 399.
	http?: {
		path: *"/" | =~"^/" | error("a path must begin with /")
		port: #ProbePort
	}
	// tcp opens a connection.
	tcp?: port: #ProbePort
	// exec runs a command, which must exit with 0.
	exec?: command!: [string, ...string]
	// period, timeout and delay are the interval, the timeout and the initial
	// delay, in seconds.
	period?:  #Positive
	timeout?: #Positive
	delay?:   #Count
	// failures is the failure threshold.
	failures?: #Positive
}

// #Probes are a container's health checks. The top-level probe is the
// readiness probe.
#Probes: {
	#Probe

	// start is the startup probe. The others wait until it has succeeded.
	start?: #Probe
	// live is the liveness probe. The container restarts when it fails.
	live?: #Probe
}

// _#Checks makes the API's form of #Probes of pods with the ports.
_#Checks: {
	probes: _
	ports: {...}
	let Ports = ports
	out: {
		let Ready = (_#Check & {probe: probes, "ports": Ports, at: "probes"})
		if len(Ready.ways) > 0 {readinessProbe: Ready.out}
		if len(Ready.ways) == 0 && len(Ready.out) > 0 {error("probes needs exactly one of http, tcp and exec")}
		if probes.start != _|_ {startupProbe: (_#Check & {probe: probes.start, "ports": Ports, at: "probes.start", atLeast: 1}).out}
		if probes.live != _|_ {livenessProbe: (_#Check & {probe: probes.live, "ports": Ports, at: "probes.live", atLeast: 1}).out}
	}
}

// _#Check makes the API's form of a #Probe, which is written at.
_#Check: {
	probe:   _
	at:      string
	atLeast: *0 | int
	ports: {...}
	let Ports = ports
	ways: [
		if probe.http != _|_ {"http"},
		if probe.tcp != _|_ {"tcp"},
		if probe.exec != _|_ {"exec"},
	]
	out: {
		if len(ways) > 1 || len(ways) < atLeast {error("\(at) needs exactly one of http, tcp and exec")}
		if probe.http != _|_ {httpGet: {path: probe.http.path, port: (_#Known & {port: probe.http.port, "ports": Ports, "at": "\(at).http.port"}).out}}
		if probe.tcp != _|_ {tcpSocket: port: (_#Known & {port: probe.tcp.port, "ports": Ports, "at": "\(at).tcp.port"}).out}
		if probe.exec != _|_ {exec: command: probe.exec.command}
		if probe.period != _|_ {periodSeconds: probe.period}
		if probe.timeout != _|_ {timeoutSeconds: probe.timeout}
		if probe.delay != _|_ {initialDelaySeconds: probe.delay}
		if probe.failures != _|_ {failureThreshold: probe.failures}
	}
}

// #ProbePort is the name or number of the probed port.
#ProbePort: *"http" | (=~"^[a-z0-9]([-a-z0-9]{0,13}[a-z0-9])?$" & =~"[a-z]") | (int & >=1 & <=65535) |
	error("the port of a probe is a name of ports, or a number from 1 to 65535")

// _#Known is the name of one of the ports, or a number.
_#Known: {
	port: #ProbePort
	ports: {...}
	at: string
	let Names = [if len(ports) == 0 {"there are none"}, for n in list.SortStrings([for n, _ in ports {n}]) {n}]
	if (port & int) != _|_ {out: port}
	if (port & string) != _|_ {
		let P = "\(port)"
		// Not ports[P] != _|_, which does not hold either when the port itself is wrong.
		if list.Contains(Names, P) {out: P}
		if !list.Contains(Names, P) {out: error("\(at): no port is named \(P); use a number, or one of ports: \(strings.Join(Names, ", "))")}
	}
}
