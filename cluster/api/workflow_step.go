package api

// AnnotationStepPrefix and a Workflow's name are an annotation of a CronJob on Kubernetes.
// It lets the sync controller run the CronJob as a step of that Workflow, and its value
// lists the parameters that a run may set, separated by commas.
const AnnotationStepPrefix = "step.writ.dev/"
