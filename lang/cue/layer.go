package cue

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"slices"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/build"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/split"
)

// This file ranks the packages of a program, so that the default of an importer wins.
// DESIGN.md explains the mechanism.

// layer is a package outside of the library.
type layer struct {
	files []*ast.File
	// imports has all packages that the package imports, directly or not.
	imports map[*layer]bool
	// below has the packages with defaults that the package imports, directly or not.
	below map[*layer]bool
	// rank is 0 if below is empty, and otherwise exceeds every rank in below.
	rank int
	// defaults has the marked alternatives by the label of their field.
	defaults map[string][]ast.Expr
}

// layers describes the packages of one program. The zero value has none.
type layers struct {
	byInstance map[*build.Instance]*layer
	byFile     map[string]*layer
	// raised are the disjunctions whose default overrides the defaults of lower ranks.
	raised []raisedDefault
	// imported counts the imported packages that have defaults.
	imported int
	// hasUnraised means that a default above rank 0 is left as it is written.
	hasUnraised bool
	// mergeable has the labels at which canOverride compares defaults.
	mergeable map[string]bool
}

// findLayers ranks the entry package and all that it imports.
func findLayers(entry *build.Instance) layers {
	all := layers{byInstance: map[*build.Instance]*layer{}, byFile: map[string]*layer{}, mergeable: map[string]bool{}}
	all.addPackage(entry, true)
	return all
}

func (all *layers) addPackage(inst *build.Instance, isEntry bool) *layer {
	if known := all.byInstance[inst]; known != nil {
		return known
	}

	own := &layer{files: inst.Files, imports: map[*layer]bool{}, below: map[*layer]bool{}, defaults: map[string][]ast.Expr{}}
	all.byInstance[inst] = own
	if len(inst.Files) == 0 || lang.IsLibrary(inst.Files[0].Filename) {
		return own
	}

	for _, imported := range inst.Imports {
		own.addImport(all.addPackage(imported, false))
	}
	for _, f := range inst.Files {
		all.byFile[f.Filename] = own
	}
	if isEntry && own.rank == 0 {
		return own
	}

	for _, f := range inst.Files {
		for _, disjunction := range listMarkedDisjunctions(f, "") {
			all.addDefault(own, disjunction)
		}
	}
	if len(own.defaults) > 0 && !isEntry {
		all.imported++
	}
	return own
}

func (all *layers) addDefault(own *layer, d markedDisjunction) {
	own.defaults[d.label] = append(own.defaults[d.label], preferred(d.node)...)
	if own.rank == 0 {
		return
	}

	if d.mayMerge() {
		all.mergeable[d.label] = true
	}
	if own.canOverride(d) {
		all.raised = append(all.raised, raiseDefault(d.node, own.rank))
	} else {
		all.hasUnraised = true
	}
}

func (own *layer) addImport(imported *layer) {
	own.imports[imported] = true
	maps.Copy(own.imports, imported.imports)

	for lower := range imported.below {
		own.below[lower] = true
	}
	own.rank = max(own.rank, imported.rank)

	if len(imported.defaults) > 0 {
		own.below[imported] = true
		own.rank = max(own.rank, min(imported.rank+1, math.MaxInt8))
	}
}

// isAbove reports whether the package of one file imports the package of another.
func (all *layers) isAbove(upper, lower string) bool {
	own := all.byFile[upper]
	return own != nil && own.imports[all.byFile[lower]]
}

// raiseAll rewrites the syntax trees for the compiler, until restore is called. All other
// readers see the trees as they are written.
func (all *layers) raiseAll() (restore func()) {
	for _, r := range all.raised {
		*r.node = r.rewritten
	}

	return func() {
		for _, r := range slices.Backward(all.raised) {
			*r.node = r.written
		}
	}
}

// build evaluates the program's package, or a pruned copy of it.
func (l *loader) build(c *cue.Context, inst *build.Instance, options ...cue.BuildOption) cue.Value {
	defer l.layers.raiseAll()()
	return c.BuildInstance(inst, options...)
}

// compile reports the errors of the program's package that need no evaluation. The context
// keeps the imported packages as they are compiled here.
func (l *loader) compile(c *cue.Context, inst *build.Instance) error {
	defer l.layers.raiseAll()()
	return compile(c, inst)
}

// digest identifies what decides how the entry package is rewritten, apart from its own
// text. It is empty if the package imports no defaults.
func (all *layers) digest(entry *build.Instance) string {
	own := all.byInstance[entry]
	if own.rank == 0 {
		return ""
	}

	var texts []string
	for lower := range own.below {
		for label, defaults := range lower.defaults {
			for _, value := range defaults {
				if all.mergeable[label] {
					texts = append(texts, label+" "+sourceText(value))
				}
			}
		}
	}
	slices.Sort(texts)
	return lang.Digest(fmt.Appendf(nil, "%d %t %q", own.rank, all.needsCheck(), texts))
}

// extendKey makes the key of a part depend on the digest of the layers.
func extendKey(key split.Key, digest string) split.Key {
	if digest == "" {
		return key
	}
	return sha256.Sum256(append(key[:], digest...))
}

// needsCheck reports whether CUE may choose a default that does not override the others.
func (all *layers) needsCheck() bool {
	return all.imported > 1 || all.hasUnraised || len(all.raised) > 0
}
