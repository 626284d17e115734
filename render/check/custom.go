package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/structural"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/schema"
)

// Fallback validates an object whose kind is not built in and has no CRD. It returns
// nil if it has no schema for the object either.
type Fallback func(object.Object) (*schema.Result, error)

func (f Fallback) validate(o object.Object) (*schema.Result, error) {
	if f == nil {
		return nil, nil
	}
	return f(o)
}

// definedKind is a custom kind as one bundle sees it.
type definedKind struct {
	*customKind
	// isChecked means that its CRD is among the checked documents, whose problems are
	// reported, and isValid that it has none.
	isChecked, isValid bool
}

// customVerdict is what a CRD says of a document, and what its rules have cost.
type customVerdict struct {
	schema.Result
	Cost uint64 `json:",omitzero"`
}

// customs are the kinds that definitions make, by kind and group. Spent is what
// their rules have cost.
type customs struct {
	kinds map[string]definedKind
	spent uint64
	cache *Cache
}

// judgeCustom judges documents of kinds that are only known by their definitions.
func judgeCustom(ctx context.Context, documents []render.Document, judged []Judgement, o Options) error {
	if !slices.ContainsFunc(judged, Judgement.strange) {
		return nil
	}
	customs := definitions(documents, o.Definitions, o.Cache, func(i int) bool { return judged[i].Served && len(judged[i].Problems) == 0 })
	for i, d := range documents {
		if !judged[i].strange() {
			continue
		}
		var err error
		found := &schema.Result{}
		if k, ok := customs.of(d.Object); ok {
			*found, err = customs.check(ctx, k, d.Object)
		} else {
			found, err = o.Fallback.validate(d.Object)
		}
		if err != nil {
			return err
		}
		judged[i].Elsewhere = found
		judged[i].locate(d.Origin)
	}
	return nil
}

func (c *customs) of(o object.Object) (definedKind, bool) {
	k, ok := c.kinds[groupKind(o.Group(), o.Kind())]
	return k, ok
}

// near warns of a kind that no definition makes, where one of its group makes a kind that
// is spelt alike.
func (c *customs) near(o object.Object) []api.Problem {
	var kinds []string
	for _, k := range c.kinds {
		if k.Group == o.Group() {
			kinds = append(kinds, k.Kind)
		}
	}
	slices.Sort(kinds)
	near := api.Nearest(o.Kind(), kinds)
	if near == "" {
		return nil
	}
	return []api.Problem{{Code: schema.CodeUnknownKind, Path: ".kind", Message: "no CRD defines the kind " + o.Kind(), Hint: api.DidYouMean(near)}}
}

// maxRuleCost is what the rules of definitions may cost for one bundle. One
// object of the dearest sort costs a twentieth of it.
const maxRuleCost = 200_000_000

func groupKind(group, kind string) string { return kind + "." + group }

// definitions reads the CustomResourceDefinitions among documents and more that are
// of groups of documents; those of documents go first. isValid reports whether one of
// documents has passed validation.
func definitions(documents, more []render.Document, cache *Cache, isValid func(int) bool) *customs {
	if cache == nil {
		cache = &Cache{}
	}

	out := map[string]definedKind{}
	used := map[string]bool{} // groups: definitions are large, and often there for others
	for _, d := range documents {
		used[d.Object.Group()] = true
	}
	for i, d := range slices.Concat(documents, more) {
		_, group, _ := strings.Cut(d.Object.Name(), ".")
		if !used[group] || d.Object.Kind() != api.Definition.Kind || d.Object.APIVersion() != api.Definition.APIVersion() {
			continue
		}

		k := cache.readCRD(d.Object)
		key := groupKind(k.Group, k.Kind)
		if _, there := out[key]; !there && k.Kind != "" {
			isChecked := i < len(documents)
			out[key] = definedKind{k, isChecked, isChecked && isValid(i)}
		}
	}
	return &customs{kinds: out, cache: cache}
}

// check returns the cached verdict on an object of a custom kind, or validates it.
func (c *customs) check(ctx context.Context, k definedKind, o object.Object) (schema.Result, error) {
	if c.spent > maxRuleCost {
		return c.validate(ctx, k, o)
	}

	question := fmt.Sprintf("custom %s %t %s", k.digest, k.isChecked, c.cache.digest(o))
	v, ok := c.cache.custom.Find(question)
	if !ok {
		_, ok = load(c.cache, question, &v)
	}

	before := c.spent
	if !ok {
		found, err := c.validate(ctx, k, o)
		if err != nil {
			return found, err
		}
		v = customVerdict{found, c.spent - before}
		save(c.cache, question, v, nil)
	}

	c.spent = before + v.Cost
	c.cache.custom.Keep(question, v)
	return schema.Result{Problems: slices.Clone(v.Problems), Warnings: slices.Clone(v.Warnings)}, nil
}

// validate checks an object of a custom kind as a cluster would that has the definition.
func (c *customs) validate(ctx context.Context, defined definedKind, o object.Object) (schema.Result, error) {
	k, crdProblems := defined.parse(defined.isValid)
	found := schema.CheckMeta(k.Kind, k.Namespaced, o)
	_, name, _ := strings.Cut(o.APIVersion(), "/")
	v, ok := k.Version(name)
	if !ok || !v.Served {
		var names []string
		for _, v := range k.Versions {
			if v.Served {
				names = append(names, v.Name)
			}
		}
		found.Problems = append(found.Problems, api.Problem{
			Code: schema.CodeUnknownKind, Path: ".apiVersion",
			Message: fmt.Sprintf("the CRD for %s does not serve version %s", k.Kind, name), Hint: "served versions: " + strings.Join(names, ", "),
		})
		return found, nil
	}
	at := api.IndexPath(".spec.versions", slices.IndexFunc(k.Versions, func(v structural.Version) bool { return v.Name == name }))
	if !defined.isChecked && slices.ContainsFunc(crdProblems, func(p api.Problem) bool { return p.Path == at+".schema.openAPIV3Schema" }) {
		found.Problems = append(found.Problems, api.Problem{
			Code: schema.CodeUnknownKind, Path: ".apiVersion",
			Message: fmt.Sprintf("the CRD for %s has no schema for version %s", k.Kind, name), Hint: "correct " + at + ".schema.openAPIV3Schema in the CRD",
		})
	}
	if v.Deprecated {
		text := v.Warning
		if text == "" {
			text = fmt.Sprintf("%s %s is deprecated", o.APIVersion(), k.Kind)
		}
		found.Warnings = append(found.Warnings, api.Problem{Code: schema.CodeDeprecated, Path: ".apiVersion", Message: text})
	}
	full := v.Schema.WithDefaults(o.Tree())
	problems := v.Schema.Validate(k.Kind, full)
	found.Problems = append(found.Problems, problems...)
	if len(problems) > 0 || len(crdProblems) > 0 {
		return found, nil
	}
	if c.spent > maxRuleCost {
		found.Problems = append(found.Problems, api.Problem{
			Code: structural.CodeRule, Message: "CRD validation rules were not evaluated: earlier documents exhausted the CEL cost budget",
		})
		return found, nil
	}
	problems, err := v.Schema.Evaluate(ctx, full, &c.spent)
	found.Problems = append(found.Problems, problems...)
	return found, err
}
