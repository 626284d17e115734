package admission

// schedulingFields are the supported pod fields that decide where a pod runs.
const schedulingFields = `
	affinity.*
	nodeName
	nodeSelector.*
	preemptionPolicy
	priority
	priorityClassName
	schedulerName
	tolerations[].effect
	tolerations[].key
	tolerations[].operator = Exists Equal
	tolerations[].tolerationSeconds
	tolerations[].value
	topologySpreadConstraints[].*
`
