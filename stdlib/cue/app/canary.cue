package app

import (
	"encoding/json"
	"list"
	"strings"
)

// #Canary runs a few pods of a new version beside the old pods. They must become and
// stay ready, without a restart, an OOM kill, a refused connection or a new alert.
#Canary: {
	// pods has the number of new pods in each step: up to 10 increasing numbers, each
	// capped at replicas. The default is [1].
	pods?: [...#Positive]
	// duration is how long each step is observed, from "1s" to "24h". Allow several
	// scrapes, which are 15 seconds apart. The default is "5m".
	duration?: string
	// timeout is how long a step may wait for ready pods and for data. The default is "5m".
	timeout?: string
	// checks are by name, and add to the default checks. There may be up to 20.
	checks?: [string]: #CanaryCheck
}

// #CanaryCheck bounds the values of an expression. It needs min or max.
#CanaryCheck: {
	// expr is PromQL over the series of the new pods. Without a result the canary does not pass.
	expr!: string
	min?:  number
	max?:  number
}

// _#CanaryText is a #Canary as YAML with a line for each value, which keeps diffs small.
_#CanaryText: {
	#spec: _
	#kind: _
	out: strings.Join([
		if #kind != "Deployment" {error("canary: only a Deployment can have one")},
		"pods: \(json.Marshal([if #spec.pods != _|_ {#spec.pods}, [1]][0]))",
		for f in ["duration", "timeout"] if #spec[f] != _|_ {"\(f): \(json.Marshal(#spec[f]))"},
		if #spec.checks != _|_ if len(#spec.checks) > 0 {"checks:"},
		if #spec.checks != _|_ for n in list.SortStrings([for n, _ in #spec.checks {n}]) {
			strings.Join(["  \(json.Marshal(n)):", for f in ["expr", "min", "max"] if #spec.checks[n][f] != _|_ {"    \(f): \(json.Marshal(#spec.checks[n][f]))"}], "\n")
		},
		"",
	], "\n")
}
