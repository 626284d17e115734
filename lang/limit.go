package lang

// Codes of the diagnostics of what exceeds a limit; see lang/worker.
const (
	CodeTime   = "LANG101"
	CodeMemory = "LANG102"
	CodeStack  = "LANG103"
	// CodeCallDepth is the stack limit as the Jsonnet evaluator enforces it.
	CodeCallDepth = "JSONNET004"
)
