package jsonnet

import (
	"slices"

	"github.com/google/go-jsonnet/ast"
	"github.com/google/go-jsonnet/toolutils"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// optionChecker finds the options of library calls that another option replaces, or that
// lack their prerequisite.
type optionChecker struct {
	*resolver
	entry string
	// placements has the fields of the indexed files.
	placements map[diag.Position]fieldPlacement
	indexed    map[string]bool
}

// fieldPlacement describes the syntax around a field.
type fieldPlacement struct {
	isInArgument, isInFunction, isInBranch bool
}

func newOptionChecker(r *resolver, entry string) *optionChecker {
	return &optionChecker{resolver: r, entry: entry, placements: map[diag.Position]fieldPlacement{}, indexed: map[string]bool{}}
}

// checkCall checks the spec of a call, and the steps of a workflow.
func (c *optionChecker) checkCall(call libraryCall, spec []thunk) diag.List {
	found := append(c.checkSpec(spec), c.checkReplacedAccount(call, spec)...)

	steps := c.followField(spec, "steps")
	names, _, _ := listDeclarations(steps)
	for _, name := range names {
		found = append(found, c.checkSpec(c.followField(steps, name))...)
	}
	return found
}

func (c *optionChecker) checkSpec(spec []thunk) diag.List {
	names, _, _ := listDeclarations(spec)
	if !slices.ContainsFunc(names, needsOptionCheck) {
		return nil
	}

	options := c.sketch(spec, maxOptionDepth)
	c.clearConditionalNulls(options)

	found := lang.FindReplacedResources(options, "")
	for _, f := range options.Fields {
		if c.lacksPrerequisite(options, f) {
			found = append(found, lang.DescribeMissingPrerequisite(f.Name, f.Pos))
		}
	}

	// Files are indexed only if there may be something to report.
	if len(lang.FindReplacedOptions(options)) == 0 {
		return found
	}
	c.clearConditionalPositions(options)
	return append(found, lang.FindReplacedOptions(options)...)
}

// checkReplacedAccount reports rbac if the pods do not use the ServiceAccount that it binds.
// Both names must be literals.
func (c *optionChecker) checkReplacedAccount(call libraryCall, spec []thunk) diag.List {
	names, _, _ := listDeclarations(spec)
	if !slices.Contains(names, "rbac") {
		return nil
	}

	options := c.sketch(spec, maxOptionDepth)
	used := options.Get("pod").Get("serviceAccountName").Text
	bound := c.sketch(c.follow(call.arguments.vars["name"], 0), 1).Text
	if used == "" || bound == "" || used == bound {
		return nil
	}

	c.clearConditionalPositions(options)
	rbac := findFieldPosition(options, "rbac")
	isAlwaysReplaced := findFieldPosition(options, "pod").IsValid() && findFieldPosition(options.Get("pod"), "serviceAccountName").IsValid()
	if !rbac.IsValid() || !isAlwaysReplaced || len(options.Get("rbac").Fields) == 0 {
		return nil
	}
	return diag.List{lang.DescribeReplacedAccount(rbac)}
}

func findFieldPosition(v lang.Value, name string) diag.Position {
	for _, f := range v.Fields {
		if f.Name == name {
			return f.Pos
		}
	}
	return diag.Position{}
}

func needsOptionCheck(name string) bool {
	return slices.Contains([]string{"pod", "container", "sidecars", "initContainers"}, name) || lang.FindPrerequisite(name) != ""
}

// lacksPrerequisite is false for an option in a variable or a function, which apps may share.
func (c *optionChecker) lacksPrerequisite(options lang.Value, option lang.Field) bool {
	name := lang.FindPrerequisite(option.Name)
	if name == "" {
		return false
	}

	needed, isSet := options.Field(name)
	if isSet && (needed.Kind != lang.Object || len(needed.Fields) > 0) {
		return false
	}

	placement := c.findPlacement(option.Pos)
	return placement.isInArgument && !placement.isInFunction && !c.isSelectedIn(option.Name, option.Pos.File)
}

// clearConditionalPositions excludes the fields in the branches of an if from warnings,
// since a sketch has those of both branches.
func (c *optionChecker) clearConditionalPositions(v lang.Value) {
	visitFields(v, func(f *lang.Field) {
		if c.findPlacement(f.Pos).isInBranch {
			f.Pos = diag.Position{}
		}
	})
}

// clearConditionalNulls turns the nulls in the branches of an if into unknown values.
func (c *optionChecker) clearConditionalNulls(v lang.Value) {
	visitFields(v, func(f *lang.Field) {
		isLiteralNull := f.Value.Kind == lang.Null && f.Value.Text != ""
		if isLiteralNull && c.findPlacement(f.Pos).isInBranch {
			f.Value = lang.Value{}
		}
	})
}

func visitFields(v lang.Value, visit func(*lang.Field)) {
	for _, item := range v.Items {
		visitFields(item, visit)
	}

	for i := range v.Fields {
		visit(&v.Fields[i])
		visitFields(v.Fields[i].Value, visit)
	}
}

func (c *optionChecker) findPlacement(field diag.Position) fieldPlacement {
	if !c.indexed[field.File] {
		c.indexed[field.File] = true
		if root, _, err := c.vm.ImportAST("", field.File); err == nil {
			c.indexFields(root, fieldPlacement{}, field.File == c.entry)
		}
	}
	return c.placements[field]
}

// indexFields records the placements below node. isProgram means that node is the value of
// the entry file: if it is a function, it is called only once.
func (c *optionChecker) indexFields(node ast.Node, around fieldPlacement, isProgram bool) {
	var body ast.Node
	switch n := node.(type) {
	case *ast.Local:
		body = n.Body
	case *ast.Apply:
		around.isInArgument = true
		around.isInBranch = false // the fields of an argument are under the same condition
	case *ast.Conditional:
		around.isInBranch = true
	case *ast.Function:
		around.isInFunction = !isProgram
	case *ast.DesugaredObject:
		for _, f := range n.Fields {
			c.placements[syntax.Position(&f.LocRange)] = around
		}
	}

	for _, child := range toolutils.Children(node) {
		c.indexFields(child, around, isProgram && child == body)
	}
}
