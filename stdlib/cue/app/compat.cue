package app

import "list"

// #Compat turns off conventions of the library, so that an app renders objects
// that were written without it. `writ import` sets it. Removing a field changes
// the objects; a selector cannot be changed on a running workload.
#Compat: {
	// selector replaces the label app.kubernetes.io/name. Only pods get these labels.
	selector?: [string]: string
	// serviceAccount renames the ServiceAccount. false renders none.
	serviceAccount?: #ObjectName | false | error("must be a name or false")
	// service renames the Service. false renders none.
	service?: #Name | false | error("must be a name or false")
	// serviceSelector is the Service's selector, if it is not the workload's.
	serviceSelector?: [string]: string
	// sorted: false keeps env, ports, mounts and volumes in the order written.
	sorted?: false | error("must be false or absent")
	// containerPorts: false leaves the container's ports to container.ports.
	containerPorts?: false | error("must be false or absent")
	// containerPortNames: false omits the names of the container's ports.
	containerPortNames?: false | error("must be false or absent")
	// servicePortNames: false omits the name of the Service's only port.
	servicePortNames?: false | error("must be false or absent")
	// targetPort is "target" to use a port's target instead of its name, or false
	// to omit it.
	targetPort?: "target" | false | error("must be \"target\" or false")
	// protocol: false omits the protocol TCP.
	protocol?: false | error("must be false or absent")
	// ingressPort is "number" to use the port's number instead of its name.
	ingressPort?: "number" | error("must be \"number\" or absent")
	// readOnly: false does not mark mounts of Secrets and ConfigMaps as read-only.
	readOnly?: false | error("must be false or absent")
	// retries: false omits a Job's backoff limit.
	retries?: false | error("must be false or absent")
	// concurrency: false omits a CronJob's concurrency policy.
	concurrency?: false | error("must be false or absent")
}

// _#Keys lists the keys of a struct in the order of their list entries.
_#Keys: {
	#of:     _
	#compat: _
	out: [if #compat.sorted != _|_ {[for n, _ in #of {n}]}, list.SortStrings([for n, _ in #of {n}])][0]
}
