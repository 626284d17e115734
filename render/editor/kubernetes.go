package editor

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/builtin"
	"github.com/writ-dev/writ/lang"
)

// typesModule is the import prefix of the types, as in "k8s.writ.dev/apps/v1".
const typesModule = "k8s.writ.dev"

// openAPI is the part of a schema that the types express. Writ validates the rest.
type openAPI struct {
	Ref                         string `json:"$ref"`
	IntOrString                 bool   `json:"x-kubernetes-int-or-string"`
	Type, Format                string
	Enum, Required              []string
	Properties                  map[string]*openAPI
	Items, AdditionalProperties *openAPI
}

// generateTypes makes a CUE package for each API group and version.
func generateTypes() tree {
	api := builtin.Decode[*openAPI]()
	constants := map[string]map[string]string{}
	for _, k := range api.Kinds {
		constants[k.Schema] = map[string]string{"apiVersion": k.APIVersion, "kind": k.Kind}
	}
	packages := map[string]*cuePackage{}
	for _, ref := range slices.Sorted(maps.Keys(api.Types)) {
		dir, name, _ := strings.Cut(ref, ".")
		if packages[dir] == nil {
			packages[dir] = &cuePackage{dir: dir, imports: map[string]string{}}
		}
		packages[dir].define(name, api.Types[ref], constants[ref])
	}
	t := tree{cueTypes, map[string][]byte{}}
	for dir, p := range packages {
		t.files[path.Join(cueTypes, dir, "types_gen.cue")] = p.source()
	}
	return t
}

type cuePackage struct {
	dir     string
	imports map[string]string // directories by alias
	body    strings.Builder
}

// needsQuotes matches labels that are not identifiers or would shadow a type.
var needsQuotes = regexp.MustCompile(`\W|^(string|int|bool|number|bytes)$`)

func (p *cuePackage) define(name string, s *openAPI, constants map[string]string) {
	fmt.Fprintf(&p.body, "\n#%s: {\n", name)
	for _, field := range slices.Sorted(maps.Keys(s.Properties)) {
		marker, value := "?", p.formatType(s.Properties[field])
		if c, ok := constants[field]; ok {
			marker, value = "", strconv.Quote(c)
		} else if slices.Contains(s.Required, field) {
			marker = "!"
		}
		if needsQuotes.MatchString(field) {
			field = strconv.Quote(field)
		}
		fmt.Fprintf(&p.body, "\t%s%s: %s\n", field, marker, value)
	}
	p.body.WriteString("}\n")
}

func (p *cuePackage) formatType(s *openAPI) string {
	switch {
	case s.Ref != "":
		dir, name, _ := strings.Cut(s.Ref, ".")
		if dir == p.dir {
			return "#" + name
		}
		alias := strings.ReplaceAll(dir, "/", "")
		p.imports[alias] = dir
		return alias + ".#" + name
	case len(s.Enum) > 0:
		return `"` + strings.Join(s.Enum, `" | "`) + `"`
	case s.IntOrString:
		return "int | string"
	case s.Format == "quantity":
		return "number | string"
	case s.Format == "byte":
		return "bytes | string"
	case s.Format == "date-time":
		return "null | string"
	case s.Items != nil:
		return "[..." + p.formatType(s.Items) + "]"
	case s.AdditionalProperties != nil:
		return "{[string]: " + p.formatType(s.AdditionalProperties) + "}"
	case s.Type == "integer":
		return "int"
	case s.Type == "boolean":
		return "bool"
	case s.Type == "string", s.Type == "number":
		return s.Type
	}
	return "_"
}

func (p *cuePackage) source() []byte {
	b := fmt.Appendf(nil, "%s\n\npackage %s\n", lang.VendoredHeader, path.Base(p.dir))
	for _, alias := range slices.Sorted(maps.Keys(p.imports)) {
		b = fmt.Appendf(b, "\nimport %s %q\n", alias, typesModule+"/"+p.imports[alias])
	}
	return append(b, p.body.String()...)
}
