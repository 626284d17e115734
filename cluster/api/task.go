package api

const (
	// AnnotationActsFor makes a Job a one-off task of the workload "Kind/name", to which the Job
	// must also have an owner reference. On Writ's cluster, its pods then have that workload's
	// access and bindings. Writing such a Job needs the right to update the workload.
	AnnotationActsFor = "writ.dev/acts-for"

	// PathWorkloadBindings, followed by "namespace/Kind/name", serves the BindingFiles of a
	// workload, without Consumers and identity tokens. The user must have the right to update
	// the workload, or to run commands in one of its pods.
	PathWorkloadBindings = "/writ/v1/workload-bindings/"
)
