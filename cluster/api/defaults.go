package api

// The annotations that belong to the defaults of workloads.
const (
	// AnnotationSkipDefaults on a workload lists the defaults that it does not get,
	// separated by commas: "drain", "readiness" and "restart".
	AnnotationSkipDefaults = "writ.dev/skip-defaults"
	// AnnotationValuesDigest on an exported pod template changes with the ConfigMap and Secret
	// values that the pods read. An apply gives the pods a copy of the new values instead.
	AnnotationValuesDigest = "writ.dev/values-digest"
	// AnnotationSecretVersions is only on objects that earlier releases have applied.
	AnnotationSecretVersions = "writ.dev/secret-versions"
	// ImpliedByValues is the AnnotationImplied of such a copy.
	ImpliedByValues = "values"
)
