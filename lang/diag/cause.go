package diag

// Cause identifies a condition independently of a [Diagnostic]'s wording.
type Cause string

// The causes.
const (
	// NotFetched means that a chart or module needs to be downloaded by writ fetch.
	NotFetched Cause = "NotFetched"
	// NotInstalled means that Jsonnet packages need to be installed by jb.
	NotInstalled Cause = "NotInstalled"
	// NoPrograms means that a directory tree has nothing to render.
	NoPrograms Cause = "NoPrograms"
	// NoMetadata means that a document has a kind but no metadata.
	NoMetadata Cause = "NoMetadata"
	// Refused means that helm or kustomize has rejected its input, and will do so again.
	Refused Cause = "Refused"
	// UndefinedVariable means that a document has a placeholder for a Flux variable that nothing
	// defines. The build continues, and its caller reports the error.
	UndefinedVariable Cause = "UndefinedVariable"
	// DeploysNothing means that a Flux or Argo CD object selects no manifest.
	DeploysNothing Cause = "DeploysNothing"
	// NotChecked means that a warning names a file that Writ cannot judge, and no mistake.
	NotChecked Cause = "NotChecked"
	// NoEffect means that a warning is no guess: what it names cannot have the effect that it
	// was written for. In a project's own sources, such a warning becomes an error.
	NoEffect Cause = "NoEffect"
	// InvalidExpression means that a CUE expression has no result, as opposed to a value
	// that violates a constraint.
	InvalidExpression Cause = "InvalidExpression"
)
