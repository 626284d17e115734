// Package fieldgraph finds, from the syntax of a CUE package, the declarations that each
// field can depend on, and prunes the package to them. It evaluates nothing.
//
// A field has the same value in the pruned package as in the whole one, unless the whole
// has an error. The analysis errs toward more dependencies: it looks inside a struct only
// if it can see every conjunct of it. DESIGN.md has the rules and their reasons.
//
// A Graph is not safe for concurrent use.
package fieldgraph

import (
	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/build"
	"cuelang.org/go/cue/token"
)

// Source tells what the syntax trees of a package do not.
type Source interface {
	// ReadText returns the text that the offsets of a file refer to.
	ReadText(file string) []byte
	// DigestEmbedded identifies the files that an @embed attribute has put in place of an
	// expression. It returns "" for all other expressions.
	DigestEmbedded(ast.Expr) string
	// DigestImport identifies an imported package and all that it imports.
	DigestImport(*build.Instance) string
	// DigestInputs identifies the inputs that an attribute injects, if any.
	DigestInputs(*ast.Attribute) string
	// ExposesStruct reports whether the users of a member that a definition declares depend
	// on all of its siblings, even on those that cannot change its value.
	ExposesStruct(member string) bool
}

// Obstacle is a construct that keeps the fields of a struct from being evaluated apart.
type Obstacle struct {
	Pos    token.Pos
	Reason string
}

// Graph has the dependencies between the declarations of one package.
type Graph struct {
	instance *build.Instance
	source   Source
	files    []*file
	root     *field
	shapes   shapeIndex

	parts            []*Part
	unsplit          *Obstacle
	hasChainedGuards bool
	// allowsLoops lets a comprehension be a loop, and hasLoops means that one is.
	allowsLoops, hasLoops bool
	// tables are the fields over which loops generate members.
	tables []*field

	// visit numbers the traversals, which mark what they have reached with it.
	visit int
}

type file struct {
	syntax *ast.File
	index  int
	text   []byte
}

// New analyzes a complete instance. Pruning may hide its compile errors.
func New(instance *build.Instance, source Source) (*Graph, *Obstacle) {
	g, obstacle := analyze(instance, source, true)

	// The order in which chained comprehensions run depends on all that they read.
	if g != nil && g.hasChainedGuards && g.hasLoops {
		return analyze(instance, source, false)
	}
	return g, obstacle
}

func analyze(instance *build.Instance, source Source, allowsLoops bool) (*Graph, *Obstacle) {
	g := &Graph{
		instance:    instance,
		source:      source,
		allowsLoops: allowsLoops,
		root:        &field{isExported: true, isOpened: true},
		shapes:      newShapeIndex(),
	}

	for i, syntax := range instance.Files {
		if attribute := findExperiment(syntax); attribute != nil {
			return nil, &Obstacle{attribute.Pos(), "an experiment can change how references resolve"}
		}

		f := &file{syntax: syntax, index: i, text: source.ReadText(syntax.Filename)}
		g.files = append(g.files, f)
		g.addDeclarations(site{owner: g.root, file: f, scope: syntax}, syntax.Decls, len(f.text))
	}

	if obstacle := g.root.findEntryObstacle(); obstacle != nil {
		return nil, obstacle
	}

	g.expand(g.root)
	g.addParts(g.root)
	g.hasChainedGuards = g.findChainedGuards()
	return g, nil
}

func findExperiment(f *ast.File) *ast.Attribute {
	for _, d := range f.Decls {
		if attribute, ok := d.(*ast.Attribute); ok && attribute.Name() == "experiment" {
			return attribute
		}
	}
	return nil
}
