package lang

import (
	"bytes"
	"errors"
	"path"
	"regexp"
	"slices"

	"github.com/writ-dev/writ/lang/diag"
)

// CodeCarriageReturn is the code of warnings about CRLF line endings that are part of a value.
const CodeCarriageReturn = "CarriageReturn"

// ConvertToLF replaces CRLF line endings, as Git writes them on Windows, with LF. It
// returns data itself if there are none.
func ConvertToLF(data []byte) []byte {
	if !bytes.Contains(data, []byte("\r\n")) {
		return data
	}
	return bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
}

// IsSameText reports whether a and b are equal except for LF and CRLF line endings.
func IsSameText(a, b []byte) bool { return bytes.Equal(ConvertToLF(a), ConvertToLF(b)) }

// IsBinary reports whether data has a NUL byte. Git keeps the line endings of such a file.
func IsBinary(data []byte) bool { return bytes.IndexByte(data, 0) >= 0 }

func isCRLFText(data []byte) bool { return bytes.Contains(data, []byte("\r\n")) && !IsBinary(data) }

// ListCRLFFiles returns the module's files that were read and have CRLF, sorted. It leaves
// out those whose line endings do not matter.
func (r *Reader) ListCRLFFiles() []string {
	r.mu.Lock()
	defer r.mu.Unlock()

	var found []string
	for name, f := range r.files {
		if f.isCRLF && !IsLibrary(name) && !ignoresLineEndings.MatchString(path.Base(name)) {
			found = append(found, name)
		}
	}

	slices.Sort(found)
	return found
}

// ignoresLineEndings matches the names of sources, of data that is parsed wherever it goes,
// and of what a chart has for its readers.
var ignoresLineEndings = regexp.MustCompile(`\.(cue|jsonnet|libsonnet|json|ya?ml|toml|lock|env|tpl|gotmpl|md)$|^\.|^(Kustomization|LICENSE|NOTES\.txt|OWNERS)$`)

// maxCRLFNotes keeps an error short in a clone whose files all have CRLF.
const maxCRLFNotes = 3

// NoteCRLFFiles adds the data files with CRLF to the error of an evaluation, because
// the same program may succeed in a clone with LF.
func (r *Reader) NoteCRLFFiles(err error) error {
	problems, ok := errors.AsType[diag.List](err)
	if !ok || len(problems) == 0 {
		return err
	}

	var notes []diag.Note
	for _, name := range r.ListCRLFFiles() {
		if len(notes) < maxCRLFNotes {
			notes = append(notes, diag.Note{Pos: diag.Position{File: name}, Text: "this file has CRLF line endings, which may be the cause"})
		}
	}
	if len(notes) == 0 {
		return err
	}

	problems = slices.Clone(problems)
	problems[0].Notes = slices.Concat(problems[0].Notes, notes)
	return problems
}
