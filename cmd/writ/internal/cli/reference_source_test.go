package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

const modulePrefix = "github.com/writ-dev/writ/"

// sourceIndex reads the repository's declarations with their comments, which reflection lacks.
type sourceIndex struct {
	t *testing.T
	// files holds the syntax of each package that has been read, by its directory.
	files map[string][]*ast.File
}

func newSourceIndex(t *testing.T) *sourceIndex {
	return &sourceIndex{t: t, files: map[string][]*ast.File{}}
}

func (x *sourceIndex) parsePackage(dir string) []*ast.File {
	if files, isKnown := x.files[dir]; isKnown {
		return files
	}

	names, _ := filepath.Glob(filepath.Join(repository, dir, "*.go")) // the pattern is valid
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") {
			x.files[dir] = append(x.files[dir], x.parseFile(name))
		}
	}
	return x.files[dir]
}

func (x *sourceIndex) parseFile(name string) *ast.File {
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		x.t.Fatal(err)
	}
	return file
}

// sourceType is a type expression, with the package and file that give its names a meaning.
type sourceType struct {
	expr ast.Expr
	dir  string
	file *ast.File
}

func (s sourceType) with(expr ast.Expr) sourceType {
	return sourceType{expr, s.dir, s.file}
}

// findName returns "DIR.NAME" for a named type of the repository, and "IMPORT.NAME" for any other.
func (s sourceType) findName() string {
	switch e := s.expr.(type) {
	case *ast.Ident:
		return s.dir + "." + e.Name
	case *ast.SelectorExpr:
		for _, spec := range s.file.Imports {
			importPath, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
			name := path.Base(importPath)
			if spec.Name != nil {
				name = spec.Name.Name
			}
			if name == e.X.(*ast.Ident).Name {
				return strings.TrimPrefix(importPath, modulePrefix) + "." + e.Sel.Name
			}
		}
	}
	return ""
}

// findType returns the definition of a type that is named as by findName.
func (x *sourceIndex) findType(qualified string) (found sourceType, isFound bool) {
	dir, name := splitTypeName(qualified)
	for _, file := range x.parsePackage(dir) {
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, isType := n.(*ast.TypeSpec); isType && spec.Name.Name == name {
				found = sourceType{spec.Type, dir, file}
			}
			return true
		})
	}
	return found, found.expr != nil
}

func splitTypeName(qualified string) (dir, name string) {
	dot := strings.LastIndex(qualified, ".")
	return qualified[:max(dot, 0)], qualified[dot+1:]
}

// isMarshaledAsText reports whether a type has a MarshalText method.
func (x *sourceIndex) isMarshaledAsText(qualified string) bool {
	dir, name := splitTypeName(qualified)
	for _, file := range x.parsePackage(dir) {
		for _, declaration := range file.Decls {
			f, isFunction := declaration.(*ast.FuncDecl)
			if !isFunction || f.Recv == nil || f.Name.Name != "MarshalText" {
				continue
			}
			if receiver, isValue := f.Recv.List[0].Type.(*ast.Ident); isValue && receiver.Name == name {
				return true
			}
		}
	}
	return false
}

// constant is a string constant.
type constant struct {
	name, typeName, value, comment string
}

func listConstants(files ...*ast.File) (constants []constant) {
	for _, file := range files {
		for _, declaration := range file.Decls {
			group, isGeneral := declaration.(*ast.GenDecl)
			if !isGeneral || group.Tok != token.CONST {
				continue
			}

			for _, spec := range group.Specs {
				if c, isString := readConstant(spec.(*ast.ValueSpec)); isString {
					constants = append(constants, c)
				}
			}
		}
	}
	return constants
}

func readConstant(spec *ast.ValueSpec) (constant, bool) {
	if len(spec.Values) != 1 {
		return constant{}, false
	}
	literal, isLiteral := spec.Values[0].(*ast.BasicLit)
	if !isLiteral || literal.Kind != token.STRING {
		return constant{}, false
	}

	c := constant{name: spec.Names[0].Name, comment: spec.Doc.Text()}
	c.value, _ = strconv.Unquote(literal.Value) // the parser has checked it
	if typeName, isNamed := spec.Type.(*ast.Ident); isNamed {
		c.typeName = typeName.Name
	}
	return c, true
}

var (
	// goOnlySentence matches a sentence that concerns only the users of a Go package.
	goOnlySentence = regexp.MustCompile(`(?:^|\s)(?:[A-Z][^.]*\bthe|The) caller\b(?:[^.]|\.\S)*\.`)
	docLink        = regexp.MustCompile(`\[([A-Za-z][\w.]*)\]`)
	leadingVerb    = regexp.MustCompile(`^(?:is|are|means that|says that) `)
)

// rewordComment turns the comment of a declaration into a table cell, without its Go name.
func rewordComment(name, comment string) string {
	text := strings.Join(strings.Fields(comment), " ")
	text = goOnlySentence.ReplaceAllString(text, "")
	text = docLink.ReplaceAllString(text, "$1")
	text = strings.NewReplacer(", from Options", "", " nil ", " absent ").Replace(text)

	if rest, isNamed := strings.CutPrefix(text, name+" "); isNamed && !strings.HasPrefix(rest, "and ") {
		rest = leadingVerb.ReplaceAllString(rest, "")
		text = strings.ToUpper(rest[:1]) + rest[1:]
	}
	return escapeMarkdown(strings.TrimSpace(text))
}
