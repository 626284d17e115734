package cue

import (
	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/parser"

	"github.com/writ-dev/writ/lang"
)

// parseFile parses a file however an editor saved it. Lines and columns are those
// of the file, but offsets are those of normalizeSource(data).
func parseFile(name string, data []byte, options ...parser.Option) (*ast.File, error) {
	f, err := parser.ParseFile(name, normalizeSource(data), options...)
	if err == nil && lang.IsLibrary(name) && f.Pos().File() != nil {
		setPriority(f.Pos().File(), libraryPriority)
	}
	return f, err
}

// libraryPriority makes the library's defaults yield to those of other files, whose
// priority is 0 or their rank. Two different defaults of the same priority cancel each other.
const libraryPriority = -1

// normalizeSource returns UTF-8 with LF line endings. CUE discards carriage returns
// in multiline strings, but its scanner rejects an empty line that has one.
func normalizeSource(data []byte) []byte {
	return lang.ConvertToLF(lang.DecodeText(data))
}
