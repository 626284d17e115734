package api

import (
	"embed"
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// The kinds are described where they are declared: kubectl explain shows these
// comments.
//
//go:embed binding.go binding_existing.go canary.go journal.go class.go class_operator.go class_tools.go definition.go instance.go login.go monitor.go network.go observation.go offer.go approval.go source.go workflow.go dependency.go grant.go release.go
var sources embed.FS

// Docs returns the documentation of a struct type of one of Writ's kinds, as shown by
// kubectl explain. The map holds each field's comment under its JSON name, and the
// type's comment under "". Docs returns nil for a type of another package. The caller
// must not modify the map.
func Docs(t reflect.Type) map[string]string {
	if t.PkgPath() != reflect.TypeFor[Kind]().PkgPath() {
		return nil
	}
	return comments()[t.Name()]
}

// comments are those of all structs, by their names.
var comments = sync.OnceValue(func() map[string]map[string]string {
	all := map[string]map[string]string{}
	records := map[string]*ast.StructType{}
	files, _ := sources.ReadDir(".") // the compiler has read them, and what is in them
	for _, f := range files {
		text, _ := sources.ReadFile(f.Name())
		file, _ := parser.ParseFile(token.NewFileSet(), f.Name(), text, parser.ParseComments|parser.SkipObjectResolution)
		for _, d := range file.Decls {
			g, ok := d.(*ast.GenDecl)
			if !ok || g.Tok != token.TYPE {
				continue
			}
			t := g.Specs[0].(*ast.TypeSpec)
			if record, ok := t.Type.(*ast.StructType); ok {
				records[t.Name.Name], all[t.Name.Name] = record, map[string]string{"": sentence(g.Doc), "metadata": "Standard object's metadata."}
			}
		}
	}
	for name, record := range records {
		describe(record, all, all[name])
	}
	return all
})

// describe adds what is said of the fields of s to docs. A field without a comment
// shares the last one above that names it, if it does, or has that of its type.
func describe(s *ast.StructType, all map[string]map[string]string, docs map[string]string) {
	above := docs[""]
	for _, f := range s.Fields.List {
		if f.Tag == nil || len(f.Names) == 0 {
			continue
		}
		doc := sentence(f.Doc)
		if doc != "" {
			above = doc
		} else if slices.Contains(strings.FieldsFunc(above, notLetter), f.Names[0].Name) {
			doc = above
		} else if t, ok := element(f.Type).(*ast.Ident); ok {
			doc = all[t.Name][""]
		}
		name, _, _ := strings.Cut(reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json"), ",")
		if doc != "" {
			docs[name] = doc
		}
	}
}

// element is what a type points to, or is a list of.
func element(t ast.Expr) ast.Expr {
	switch t := t.(type) {
	case *ast.StarExpr:
		return t.X
	case *ast.ArrayType:
		return t.Elt
	}
	return t
}

func notLetter(r rune) bool { return !unicode.IsLetter(r) }

// sentence is a comment on one line.
func sentence(c *ast.CommentGroup) string { return strings.Join(strings.Fields(c.Text()), " ") }

// FindDocs is [Docs] for the types of Kubernetes too.
func FindDocs(t reflect.Type) map[string]string {
	if documented, ok := reflect.New(t).Interface().(interface{ SwaggerDoc() map[string]string }); ok {
		return documented.SwaggerDoc()
	}
	return Docs(t)
}
