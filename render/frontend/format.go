package frontend

import (
	"bytes"
	"errors"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet"
)

// formats are the languages that have a standard form, by file extension.
var formats = map[string]func(file string, src []byte) ([]byte, error){
	".cue": cue.Format, ".jsonnet": jsonnet.Format, ".libsonnet": jsonnet.Format,
}

// Format returns a program's file in the standard form of its language. A file
// that cannot be parsed is a diag.List. A file whose lines all end in CRLF keeps them.
func Format(file string, src []byte) (out []byte, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = diag.Errorf(diag.Position{File: file}, "FORMAT", "the formatter failed: %v", r)
		}
	}()
	format, ok := formats[path.Ext(file)]
	if !ok {
		return nil, diag.List{{Code: "FORMAT", Pos: diag.Position{File: file}, Message: "cannot be formatted", Hint: "specify a .cue, .jsonnet or .libsonnet file, or a directory"}}
	}

	src = lang.DecodeText(src)
	lines := bytes.Count(src, []byte("\n"))
	isCRLF := lines > 0 && bytes.Count(src, []byte("\r\n")) == lines
	if !isCRLF {
		return format(file, src)
	}

	out, err = format(file, lang.ConvertToLF(src))
	return bytes.ReplaceAll(out, []byte("\n"), []byte("\r\n")), err
}

// points are what coverage counts in the languages that have any, by file
// extension.
var points = map[string]func(file string, src []byte) ([]lang.Point, error){
	".cue": cue.Points, ".jsonnet": jsonnet.Points, ".libsonnet": jsonnet.Points,
}

// Points are the parts of a program's file that coverage counts, none of them used.
func Points(file string, src []byte) ([]lang.Point, error) {
	find, ok := points[path.Ext(file)]
	if !ok {
		return nil, nil
	}
	return find(file, src)
}

// Sources lists the files below a file or directory that Format can format, in
// order. Hidden directories, and those with copies of others' files (vendor,
// cue.mod), are left out.
func Sources(name string) ([]string, error) {
	var files []string
	err := filepath.WalkDir(name, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			skip := strings.HasPrefix(d.Name(), ".") || slices.Contains([]string{"vendor", "cue.mod", "testdata"}, d.Name())
			if skip && p != name {
				return fs.SkipDir
			}
			return nil
		}

		isSource := formats[filepath.Ext(p)] != nil && d.Type().IsRegular()
		if (isSource || p == name) && !lang.IsAppleDouble(d.Name()) {
			files = append(files, p)
		}
		return nil
	})
	if err != nil {
		if p, ok := errors.AsType[*fs.PathError](err); ok {
			name = p.Path
		}
		return nil, lang.Failure(diag.Position{}, name, err)
	}
	return files, nil
}
