package workspace

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cmd/writ/internal/outline"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/docs"
	"github.com/writ-dev/writ/stdlib"
)

// loadDefinitions returns the definitions of the CUE library by name, such as "#App". The
// specs of the Jsonnet library have the same fields.
var loadDefinitions = sync.OnceValue(func() map[string]lang.Symbol {
	pages, _ := docs.Library(stdlib.FS()) // it is built in, and tested
	all := map[string]lang.Symbol{}
	for _, page := range pages {
		for _, symbol := range page.Symbols {
			if symbol.Kind == lang.SymbolDefinition {
				all[symbol.Name] = symbol
			}
		}
	}
	return all
})

var (
	definitionName = regexp.MustCompile(`#\w+`)
	mapType        = regexp.MustCompile(`^\{\[[^]]*\]: (.*)\}$`)
)

// listFields returns the fields that a value of a symbol's type may have.
func listFields(symbol lang.Symbol, depth int) []lang.Symbol {
	fields := slices.Clone(symbol.Fields)
	if depth > 10 || mapType.MatchString(symbol.Type) {
		return fields
	}
	written, rest := splitType(symbol.Type)
	fields = append(fields, written...)
	for _, name := range slices.Concat(symbol.Embeds, definitionName.FindAllString(rest, -1)) {
		fields = append(fields, listFields(loadDefinitions()[name], depth+1)...)
	}
	return fields
}

// splitType returns the fields of the structs that a type writes out, and its other text.
func splitType(text string) (fields []lang.Symbol, rest string) {
	structs := outline.Scan(outline.CUE, text).Children
	if len(structs) == 1 && structs[0].Bracket == '[' {
		structs = structs[0].Children
	}
	end := 0
	for _, n := range structs {
		if n.Bracket != '{' {
			continue
		}
		rest, end = rest+text[end:n.Start], n.End
		for _, f := range n.Children {
			if f.IsField() && f.Name != "*" {
				fields = append(fields, lang.Symbol{Name: f.Name, Type: strings.TrimSpace(text[f.Inner:f.End])})
			}
		}
	}
	return fields, rest + text[end:]
}

// followPath returns the symbol of a field below another.
func followPath(symbol lang.Symbol, path []string) (lang.Symbol, bool) {
	for _, name := range path {
		if alias, ok := loadDefinitions()[symbol.Type]; ok && mapType.MatchString(alias.Type) {
			symbol = alias
		}
		if element := mapType.FindStringSubmatch(symbol.Type); element != nil {
			symbol = lang.Symbol{Type: element[1]}
			continue
		}
		fields := listFields(symbol, 0)
		i := slices.IndexFunc(fields, func(f lang.Symbol) bool { return f.Name == name })
		if i < 0 {
			return symbol, false
		}
		symbol = fields[i]
	}
	return symbol, true
}

var (
	jsonnetImport = regexp.MustCompile(`(\w+)\s*=\s*\(?import\s+["']writ\.libsonnet["']`)
	jsonnetCallee = regexp.MustCompile(`(\w+)\.([a-z])(\w*)$`)
	cueOperand    = regexp.MustCompile(`^\s*(\w+\.)?(_?#\w+)`)
)

// findSpec returns the library's definition that a node is in, and the path from there.
func findSpec(c Cursor, n *outline.Node) (definition lang.Symbol, path []string, ok bool) {
	text := c.Text.String()
	for at := n; at != nil; at = at.Parent {
		name := ""
		switch language := outline.Detect(c.File); {
		case language == outline.Jsonnet && at.Bracket == '(':
			name = nameJsonnetSpec(text, at)
		case language == outline.CUE && at.IsField():
			name = nameCUESpec(text, at, 0)
		}
		if definition, ok = loadDefinitions()[name]; ok {
			return definition, n.Path(at), true
		}
	}
	return definition, nil, false
}

// nameJsonnetSpec returns "#App" for the parentheses of writ.app(...).
func nameJsonnetSpec(text string, call *outline.Node) string {
	library, callee := jsonnetImport.FindStringSubmatch(text), jsonnetCallee.FindStringSubmatch(text[max(0, call.Start-100):call.Start])
	if library == nil || callee == nil || callee[1] != library[1] || callee[2]+callee[3] == "secret" || callee[2]+callee[3] == "environment" {
		return "" // those two take no spec
	}
	return "#" + strings.ToUpper(callee[2]) + callee[3]
}

// nameCUESpec returns the library's definition that a field is unified with, by itself, by
// another field of its name or a pattern, or through definitions in the same file.
func nameCUESpec(text string, field *outline.Node, depth int) string {
	root := field
	for root.Parent != nil {
		root = root.Parent
	}
	for _, f := range append([]*outline.Node{field}, listDeclarations(root, field.Path(nil))...) {
		switch operand := cueOperand.FindStringSubmatch(text[f.Inner:f.End]); {
		case operand == nil:
		case operand[1] != "":
			return operand[2]
		case depth < 5 && root.Child(operand[2]) != nil:
			return nameCUESpec(text, root.Child(operand[2]), depth+1)
		}
	}
	return ""
}

// listDeclarations returns the fields and patterns below n that a path matches.
func listDeclarations(n *outline.Node, path []string) (found []*outline.Node) {
	for _, c := range n.Children {
		switch {
		case c.Bracket == '{':
			found = append(found, listDeclarations(c, path)...)
		case !c.IsField() || c.Name != path[0] && c.Name != "*":
		case len(path) == 1:
			found = append(found, c)
		default:
			found = append(found, listDeclarations(c, path[1:])...)
		}
	}
	return found
}
