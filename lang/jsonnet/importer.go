package jsonnet

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/google/go-jsonnet"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/bundler"
)

const libraryDir = lang.LibraryPrefix + "jsonnet"

// importer satisfies jsonnet.Importer over a Reader.
type importer struct {
	reader *lang.Reader
	entry  string
	// homes are the directories that lib and vendor are in; nil as long as nobody
	// asked. There is one, unless outer says that programs further up count too: they
	// may import the entry, and have its imports found in theirs.
	homes []string
	outer bool
	// search is directories to look in, of which the last one counts most.
	search   []string
	contents map[string]content
	// same is the files of contents that the reader has seen to be the same.
	same map[string]bool
	// changed says that a file is not what it was for a program before.
	changed bool
}

type content struct {
	data     []byte
	contents jsonnet.Contents
}

func newImporter() *importer { return &importer{contents: map[string]content{}} }

// begin makes ready for another program.
func (i *importer) begin(r *lang.Reader, entry string, search []string) {
	i.reader, i.entry, i.homes, i.search, i.same = r, entry, nil, search, map[string]bool{}
}

// libraries are the directories that packages are in.
func (i *importer) libraries() []string {
	exists := func(file string) bool {
		_, err := i.reader.ReadFile(file)
		return err == nil
	}
	if i.homes == nil {
		i.homes = []string{bundler.Home(i.entry, exists)}
		for home := i.homes[0]; i.outer && home != "."; i.homes = append(i.homes, home) {
			home = bundler.Home(home, exists)
		}
	}
	return i.homes
}

// Import finds what the file from calls name.
func (i *importer) Import(from, name string) (jsonnet.Contents, string, error) {
	candidates := i.candidates(from, name)
	if len(candidates) == 0 {
		return jsonnet.Contents{}, "", fmt.Errorf("%s is outside of the module root", name)
	}
	for _, file := range candidates {
		if i.same[file] {
			return i.contents[file].contents, file, nil
		}
		data, err := readFile(i.reader, file)
		if file == tkFile {
			data, err = []byte(tkSource), nil
		}
		switch {
		case name == "writ.libsonnet" && bytes.HasPrefix(data, []byte(lang.VendoredHeader)):
			continue // a copy for other tools, which may be stale
		case err == nil:
			c, err := i.content(file, data, !strings.HasSuffix(name, ".json"))
			return c, file, err
		case errors.Is(err, fs.ErrNotExist), name == tkImport:
			continue
		case errors.Is(err, lang.ErrOutside):
			return jsonnet.Contents{}, "", fmt.Errorf("%s is outside of the module root", name)
		default:
			at := diag.Position{File: from, Line: 1} // go-jsonnet tells the true one
			return jsonnet.Contents{}, "", errors.New(lang.Failure(at, name, err)[0].Message)
		}
	}
	return jsonnet.Contents{}, "", fmt.Errorf("cannot find %s; looked for %s%s", name, strings.Join(candidates, ", "), i.whyNot(name, candidates))
}

// Why an import may not be found.
const (
	noPackages = " declares packages, but vendor has none"
	goPackages = " declares packages, but vendor contains Go packages"
	fromRoot   = "; it exists at the module root"
)

// whyNot says so when a file that was not found is at the root of the module, or when
// that is one of jsonnet-bundler whose packages are not there, or when a candidate
// exists in another letter case.
func (i *importer) whyNot(name string, candidates []string) string {
	for _, file := range candidates {
		_, err := i.reader.ReadFile(file)
		if wrongCase, ok := errors.AsType[*lang.CaseError](err); ok {
			return "; " + wrongCase.Error()
		}
	}

	if _, err := i.reader.ReadFile(path.Clean(name)); err == nil {
		return fromRoot
	}
	file := path.Join(i.libraries()[0], bundler.FileName)
	if _, err := i.reader.ReadFile(file); err != nil {
		return ""
	}
	switch installed, ofGo := bundler.Installed(i.reader, path.Dir(file)); {
	case ofGo:
		return "; " + file + goPackages
	case !installed:
		return "; " + file + noPackages
	}
	return ""
}

// content is what the evaluator gets of a file: the same each time, for it
// takes its word for what it has made of it.
func (i *importer) content(file string, data []byte, code bool) (jsonnet.Contents, error) {
	have, ok := i.contents[file]
	switch {
	case ok && !bytes.Equal(have.data, data):
		i.changed = true
		return jsonnet.Contents{}, fmt.Errorf("%s has changed", file)
	case !ok:
		if line := tooDeep(data); line > 0 && code {
			return jsonnet.Contents{}, fmt.Errorf("%s:%d:1 brackets or operators nest deeper than %d", file, line, maxNesting)
		}
		have = content{data, jsonnet.MakeContentsRaw(data)}
		i.contents[file] = have
	}
	i.same[file] = true
	return have.contents, nil
}

// readFile reads a source file as if it were saved as UTF-8 with LF, and any other as it is.
func readFile(r *lang.Reader, name string) ([]byte, error) {
	data, err := r.ReadFile(name)
	if ext := path.Ext(name); ext == ".jsonnet" || ext == ".libsonnet" {
		data = lang.ConvertToLF(lang.DecodeText(data))
	}
	return data, err
}

// candidates are the files that name may mean, in order.
func (i *importer) candidates(from, name string) []string {
	if path.IsAbs(name) {
		return nil
	}
	var files []string
	add := func(dir string) {
		if file := path.Join(dir, name); fs.ValidPath(file) && !slices.Contains(files, file) {
			files = append(files, file)
		}
	}
	add(path.Dir(from))
	if !lang.IsLibrary(from) {
		for _, dir := range slices.Backward(i.search) {
			add(dir)
		}
		for _, home := range i.libraries() {
			add(path.Join(home, "lib"))
			add(path.Join(home, bundler.VendorDir))
		}
	}
	if file := path.Join(libraryDir, name); strings.HasPrefix(file, libraryDir+"/") {
		files = append(files, file)
	}
	// "../x" from a file at the root names nothing; that the library or a
	// vendor directory could make it name something would only confuse.
	if local := path.Join(path.Dir(from), name); !fs.ValidPath(local) || lang.IsLibrary(from) && !strings.HasPrefix(local, libraryDir+"/") {
		return nil
	}
	return files
}

// maxNesting bounds brackets inside brackets and operators before operators in
// a source file: go-jsonnet recurses over them without a limit of its own, and
// a Go stack that overflows cannot be recovered.
const maxNesting = 2000

// checkNesting refuses a source that nests too deep.
func checkNesting(file string, src []byte) error {
	if line := tooDeep(src); line > 0 {
		return diag.Errorf(diag.Position{File: file, Line: line}, "JSONNET008", "brackets or operators nest deeper than %d", maxNesting)
	}
	return nil
}

var affectsNesting = [256]bool{
	'(': true, '[': true, '{': true, ')': true, ']': true, '}': true,
	'!': true, '-': true, '+': true, '~': true,
}

// tooDeep returns the line on which a source nests too deep, or 0. It does not
// know strings from code; real programs stay far below the limit all the same.
func tooDeep(src []byte) int {
	var depth, run int
	for i, c := range src {
		if run == 0 && !affectsNesting[c] {
			continue
		}

		switch c {
		case ' ', '\t', '\r', '\n':
			continue
		case '(', '[', '{':
			depth++
		case ')', ']', '}':
			depth = max(0, depth-1)
			run = 0
		case '!', '-', '+', '~':
			run++
		default:
			run = 0
		}
		if max(depth, run) > maxNesting {
			return 1 + bytes.Count(src[:i], []byte("\n"))
		}
	}
	return 0
}
