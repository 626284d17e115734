package cue

import (
	"fmt"
	"slices"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/build"

	"github.com/writ-dev/writ/lang"
)

// graphSource implements fieldgraph.Source for a loaded program.
type graphSource struct {
	loader  *loader
	imports map[*build.Instance]string
}

func (s graphSource) ReadText(file string) []byte {
	data, _ := s.loader.reader.ReadFile(file) // the reader keeps what was parsed
	return normalizeSource(data)
}

// ExposesStruct names the results and settings through which findLostFields reaches a hidden
// app or #Environment.
func (graphSource) ExposesStruct(member string) bool {
	return slices.Contains([]string{"documents", "value", "all", "of"}, member)
}

func (s graphSource) DigestEmbedded(e ast.Expr) string { return s.loader.embeddedValues[e] }

func (s graphSource) DigestImport(inst *build.Instance) string {
	if digest, ok := s.imports[inst]; ok {
		return digest
	}

	identity := fmt.Appendf(nil, "%q", inst.ID())
	for _, f := range inst.Files {
		identity = fmt.Appendf(identity, "%q %s %s", f.Filename, lang.Digest(s.ReadText(f.Filename)), s.loader.embedded[f.Filename])
	}
	for _, imported := range inst.Imports {
		identity = append(identity, s.DigestImport(imported)...)
	}

	s.imports[inst] = lang.Digest(identity)
	return s.imports[inst]
}

func (s graphSource) DigestInputs(a *ast.Attribute) string {
	name, body := a.Split()
	if name != "tag" {
		return ""
	}

	t, _ := parseTag(body) // the loader has reported the errors that matter
	var given strings.Builder
	for _, input := range append(t.shorts, t.name) {
		value, isGiven := s.loader.inputs.values[input]
		fmt.Fprintf(&given, "%t %q", isGiven, value)
	}
	return given.String()
}
