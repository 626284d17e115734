package api

const (
	// AnnotationConfigUpdate, set to ConfigUpdateLive on a ConfigMap, makes an apply
	// wait until the pods that mount it have its files.
	AnnotationConfigUpdate = "writ.dev/config-update"
	ConfigUpdateLive       = "live"
	// AnnotationConfigVersion on a Pod identifies the contents that it should have.
	// A change makes its node refresh its volumes.
	AnnotationConfigVersion = "writ.dev/config-version"
	// ConditionConfigUpdated on a Pod has, as its message, the AnnotationConfigVersion
	// after which Writ's agent last refreshed its volumes.
	ConditionConfigUpdated = "writ.dev/ConfigUpdated"
)
