// Package stdlib embeds Writ's standard library: typed building blocks for
// CUE and Jsonnet programs. It holds files only; the evaluators make them
// importable.
//
// Layout: cue/PACKAGE/*.cue is imported as "writ.dev/PACKAGE", and
// jsonnet/FILE as "FILE". Both languages describe the same things and render
// equal documents.
//
// The service classes are defined once, in classes/NAME. Each language gets them as
// one file that is generated on first use. To add a class, create its directory (see
// class.go) and wrap it in blueprint.cue and blueprint.libsonnet.
package stdlib

import (
	"embed"
	"io/fs"
	"sync"
)

//go:embed cue jsonnet
var sources embed.FS

//go:embed classes
var classFiles embed.FS

var library = &overlay{
	base: sources,
	generated: map[string]func() ([]byte, error){
		"cue/blueprint/classes.cue":      sync.OnceValues(func() ([]byte, error) { return generateClasses("cue.tmpl") }),
		"jsonnet/writ/classes.libsonnet": sync.OnceValues(func() ([]byte, error) { return generateClasses("jsonnet.tmpl") }),
	},
}

// FS returns the library's files.
func FS() fs.FS { return library }
