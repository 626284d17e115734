package appset

import (
	"slices"

	"github.com/writ-dev/writ/lang"
)

// generator is one generator in an item of generators.
type generator struct {
	kind string
	spec lang.Value
	// selector filters its results.
	selector lang.Value
	// depth counts the matrix and merge generators around it.
	depth int
}

func listGenerators(item lang.Value) (generators []generator) {
	for _, f := range item.Fields {
		if f.Name != "selector" && f.Value.Kind != lang.Null {
			generators = append(generators, generator{kind: f.Name, spec: f.Value, selector: item.Get("selector")})
		}
	}
	return generators
}

// generate returns the parameters of a generator that its selector matches.
func (x *expansion) generate(g generator) (sets []parameters, err error) {
	if err := validateSelector(g.selector); err != nil {
		return nil, err
	}

	switch g.kind {
	case "list":
		sets, err = x.generateList(g.spec)
	case "git":
		sets, err = x.generateGit(g.spec)
	case "clusters":
		sets, err = x.generateClusters(g.spec)
	case "matrix":
		sets, err = x.generateMatrix(g)
	case "merge":
		sets, err = x.generateMerge(g)
	default:
		err = newNotFollowed(g.spec, "its "+g.kind+" generator cannot be evaluated from the repository")
	}
	if err != nil {
		return nil, err
	}

	for _, p := range sets {
		if err := x.budget.chargeValue(p.values); err != nil {
			return nil, newNotFollowed(g.spec, err.Error())
		}
	}
	if IsZero(g.selector) {
		return sets, nil
	}
	return slices.DeleteFunc(sets, func(p parameters) bool { return !matchesSelector(g.selector, flatten(p.values)) }), nil
}

// addValues renders the values of a git or clusters generator, and adds them to p.
func (x *expansion) addValues(p parameters, spec lang.Value) error {
	rendered, err := x.renderValue(spec.Get("values"), p)
	if err != nil || len(rendered.Fields) == 0 {
		return err
	}

	if x.isGo {
		p.values["values"] = readStrings(rendered)
		return nil
	}
	for _, f := range rendered.Fields {
		p.values["values."+f.Name] = f.Value.Text
	}
	return nil
}
