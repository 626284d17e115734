package api

// The annotations that belong to the defaults of workloads.
const (
	// AnnotationSkipDefaults on a workload lists the defaults that it does not get,
	// separated by commas: "drain", "readiness" and "restart".
	AnnotationSkipDefaults = "writ.dev/skip-defaults"
	// AnnotationValuesDigest on a pod template is a digest of the ConfigMap values and
	// the names of the Secret keys that the pods read from their release. It also asks
	// the planner to maintain the template's AnnotationSecretVersions.
	AnnotationValuesDigest = "writ.dev/values-digest"
	// AnnotationSecretVersions on a Secret has a version for each key whose value an
	// apply has changed. On a pod template, it changes with the Secret values that the
	// pods read. An apply derives neither from the values.
	AnnotationSecretVersions = "writ.dev/secret-versions"
)
