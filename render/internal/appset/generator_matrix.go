package appset

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/lang"
)

// maxNesting is how many levels of matrix and merge generators Argo CD supports.
const maxNesting = 2

// listChildren returns the generators of a matrix or a merge.
func listChildren(parent generator) (children []generator, _ error) {
	if parent.depth >= maxNesting {
		return nil, newError(parent.spec, "matrix and merge generators can be nested only once", "split the ApplicationSet")
	}

	for _, item := range parent.spec.Get("generators").Items {
		found := listGenerators(item)
		if len(found) != 1 {
			return nil, newError(item, fmt.Sprintf("the item has %d generators", len(found)), "write one in each item")
		}
		found[0].depth = parent.depth + 1
		children = append(children, found[0])
	}
	return children, nil
}

func (x *expansion) generateMatrix(g generator) (sets []parameters, _ error) {
	children, err := listChildren(g)
	if err != nil {
		return nil, err
	}
	if len(children) != 2 {
		return nil, newError(g.spec, fmt.Sprintf("a matrix needs two generators, and has %d", len(children)), "to combine three, nest another matrix")
	}
	rows, err := x.generate(children[0])
	if err != nil {
		return nil, err
	}

	for _, row := range rows {
		second := children[1]
		if second.spec, err = x.renderGenerator(second.spec, row); err != nil {
			return nil, err
		}
		columns, err := x.generate(second)
		if err != nil {
			return nil, err
		}
		if len(sets)+len(columns) > maxApplications {
			return nil, newTooMany(g.spec)
		}

		for _, column := range columns {
			if err := x.budget.chargeValue(row.values); err != nil {
				return nil, newNotFollowed(g.spec, err.Error())
			}
			values, err := x.combineValues(row.values, column.values)
			if err != nil {
				return nil, newError(g.spec, "the generators of the matrix conflict: "+err.Error(), "rename the parameter, or set pathParamPrefix")
			}
			sets = append(sets, parameters{values, column.pos})
		}
	}
	return sets, nil
}

// renderGenerator fills in the parameters of a matrix's first generator. An entry under
// values that needs others is left for the generator itself.
func (x *expansion) renderGenerator(spec lang.Value, p parameters) (lang.Value, error) {
	if len(p.values) == 0 {
		return spec, nil
	}
	rendered, err := x.renderValue(spec.Without("values"), p)
	if err != nil {
		return spec, err
	}

	values := spec.Get("values")
	values.Fields = slices.Clone(values.Fields)
	for i, f := range values.Fields {
		if text, err := x.renderText(f.Value.Text, p, missingKeyError); err == nil {
			values.Fields[i].Value.Text = text
		}
	}
	return rendered.With("values", values), nil
}

// combineValues lets the first take precedence for a Go template. Otherwise both must agree.
func (x *expansion) combineValues(first, second map[string]any) (map[string]any, error) {
	if x.isGo {
		return mergeDeeply(second, first)
	}

	combined := map[string]any{}
	for _, values := range []map[string]any{first, second} {
		for _, key := range sortKeys(values) {
			text := fmt.Sprint(values[key])
			if old, ok := combined[key]; ok && old != text {
				return nil, fmt.Errorf("%s is both %q and %q", key, old, text)
			}
			combined[key] = text
		}
	}
	return combined, nil
}
