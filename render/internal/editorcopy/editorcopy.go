// Package editorcopy names the directories in which writ vendor puts the standard library
// for editors. Rendering uses the built-in library instead.
package editorcopy

// The directories are relative to the module root.
const (
	CUE     = "cue.mod/pkg/writ.dev"
	Jsonnet = ".writ/jsonnet"
)

// Schema is the JSON Schema of writ.yaml, relative to the project. It is hidden so that it
// is not rendered.
const Schema = ".writ/writ.schema.json"
