package app

import (
	"list"
	"strings"
)

// #Probe is a health check with exactly one of http, tcp, grpc and exec.
#Probe: {
	// http sends a GET request and expects a status from 200 to 399.
	http?: {
		path:    *"/" | string | error("a path must be a string")
		port:    #ProbePort
		scheme?: "HTTP" | "HTTPS" | error("scheme must be \"HTTP\" or \"HTTPS\"")
		host?:   string
		httpHeaders?: [...{name!: string, value!: string}]
	}
	// tcp opens a connection.
	tcp?: port: #ProbePort
	// grpc calls the gRPC health service.
	grpc?: {port!: #PortNumber, service?: string}
	// exec runs a command, which must exit with 0.
	exec?: command!: [string, ...string]
	// period, timeout and delay are the interval, the timeout and the initial
	// delay, in seconds.
	period?:  #Count
	timeout?: #Count
	delay?:   #Count
	// failures and successes are the failure and success thresholds.
	failures?:  #Count
	successes?: #Count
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

// _#Checks converts #Probes to the fields of a container that has the ports.
_#Checks: {
	#probes:  _
	#ports:   _
	#isNamed: _
	out: {
		for c in [
			if len([for k, _ in #probes if k != "start" && k != "live" {k}]) > 0 {field: "readinessProbe", at: "probes", probe: #probes},
			if #probes.start != _|_ {field: "startupProbe", at: "probes.start", probe: #probes.start},
			if #probes.live != _|_ {field: "livenessProbe", at: "probes.live", probe: #probes.live},
		] {
			(c.field): {
				...
				if len([for k, _ in c.probe if k =~ "^(http|tcp|grpc|exec)$" {k}]) != 1 if #isNamed {error("\(c.at) needs exactly one of http, tcp, grpc and exec")}
				for k, v in c.probe if k != "start" && k != "live" {
					(_probeFields[k]): v
					if k == "http" || k == "tcp" if "\(v.port)" =~ "[a-z]" if len([for n, _ in #ports if n == v.port {n}]) == 0 if #isNamed {
						let Names = [if len(#ports) == 0 {"there are none"}, for n, _ in #ports {n}]
						error("\(c.at).\(k).port: no port is named \("\(v.port)"); use a number, or one of ports: \(strings.Join(list.SortStrings(Names), ", "))")
					}
				}
			}
		}
	}
}

// _probeFields maps the fields of a #Probe to Kubernetes' names.
_probeFields: {
	http:      "httpGet"
	tcp:       "tcpSocket"
	grpc:      "grpc"
	exec:      "exec"
	period:    "periodSeconds"
	timeout:   "timeoutSeconds"
	delay:     "initialDelaySeconds"
	failures:  "failureThreshold"
	successes: "successThreshold"
}

// #ProbePort is the name or number of the probed port.
#ProbePort: *"http" | (=~"^[a-z0-9]([-a-z0-9]{0,13}[a-z0-9])?$" & =~"[a-z]") | (int & >=1 & <=65535) |
	error("the port of a probe is a name of ports, or a number from 1 to 65535")
