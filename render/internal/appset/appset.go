// Package appset expands an ApplicationSet of Argo CD into its Applications.
//
// The result depends only on the set and on a Repository: templates see no environment,
// network, clock or random numbers, and their work is bounded. What cannot be evaluated
// is reported with lang.CodeNotFollowed. Generated fields have the positions of the
// template's fields.
package appset

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Code is that of mistakes in an ApplicationSet, as in any other entry point.
const Code = "FOLLOW001"

// maxApplications bounds the results of a set, and of each matrix in it.
const maxApplications = 4000

// Repository is what generators can see. Paths are relative to its top. The text of an
// error says why the generator is not followed.
type Repository interface {
	// CheckSource fails unless a URL and revision stand for this repository. paths are
	// what the generator would find in it.
	CheckSource(url, revision string, paths []string) error
	// ListFiles returns the files at or below a path, which need not exist.
	ListFiles(dir string) ([]string, error)
	// ReadFile returns the content of a file as a string, with the file as its position.
	ReadFile(name string) (lang.Value, error)
	// ReadSource returns the content of the file that has a position, or nil.
	ReadSource(pos diag.Position) []byte
	// ListClusters returns the cluster Secrets, in a stable order.
	ListClusters() []Cluster
	// IsEnabled reports whether a key of argocd-cmd-params-cm is true.
	IsEnabled(key string) bool
}

// expansion is the state of one call of Expand.
type expansion struct {
	*renderer
	repository Repository
	set, spec  lang.Value

	applications []lang.Value
	// origins has the position of the parameters for each Application's name.
	origins  map[string]diag.Position
	problems diag.List
}

// Expand returns the Applications of a set. A generator or an Application that has a
// problem is left out, and the others are still returned.
func Expand(set lang.Value, repository Repository) ([]lang.Value, diag.List) {
	spec := set.Get("spec")
	r, err := newRenderer(spec)
	if err != nil {
		return nil, diag.From(err)
	}

	x := &expansion{renderer: r, repository: repository, set: set, spec: spec, origins: map[string]diag.Position{}}
	for _, item := range spec.Get("generators").Items {
		generators := listGenerators(item)
		if len(generators) == 0 {
			x.report(newError(item, "the item has no generator", "add one, such as list or git"))
		}
		for _, g := range generators {
			x.report(x.addApplications(g))
		}
	}
	return x.applications, x.problems
}

func (x *expansion) addApplications(g generator) error {
	sets, err := x.generate(g)
	if err != nil {
		return err
	}
	if len(x.applications)+len(sets) > maxApplications {
		return newTooMany(g.spec)
	}

	template := overlayTemplate(x.spec.Get("template"), g.spec.Get("template"))
	for _, p := range sets {
		x.report(x.addApplication(template, p), diag.Note{Pos: p.pos, Text: "with the parameters from here"})
	}
	return nil
}

func (x *expansion) addApplication(template lang.Value, p parameters) error {
	application, err := x.renderApplication(template, p)
	if err != nil {
		return err
	}

	name := application.Get("metadata", "name")
	if name.Text == "" {
		return newError(template, "generates an Application without a name", "set metadata.name in the template")
	}
	if first, ok := x.origins[name.Text]; ok {
		problems := newError(name, "generates two Applications named "+name.Text, "add a parameter that tells them apart to the name")
		problems[0].Notes = []diag.Note{{Pos: first, Text: "the parameters of the first"}}
		return problems
	}

	x.origins[name.Text] = p.pos
	x.applications = append(x.applications, application)
	return nil
}

// report records a problem once, however many Applications have it.
func (x *expansion) report(err error, notes ...diag.Note) {
	for _, d := range diag.From(err) {
		isSame := func(old diag.Diagnostic) bool { return old.Pos == d.Pos && old.Message == d.Message }
		if !slices.ContainsFunc(x.problems, isSame) {
			d.Notes = append(d.Notes, notes...)
			x.problems = append(x.problems, d)
		}
	}
}

func newError(at lang.Value, message, hint string) diag.List {
	return diag.List{{Code: Code, Pos: at.Pos, Message: message, Hint: hint}}
}

func newNotFollowed(at lang.Value, reason string) diag.List {
	return diag.List{{Code: lang.CodeNotFollowed, Pos: at.Pos, Message: "is not followed: " + reason}}
}

func newTooMany(at lang.Value) diag.List {
	return newNotFollowed(at, fmt.Sprintf("it generates more than %d sets of parameters", maxApplications))
}

func isTrue(v lang.Value) bool { return v.Kind == lang.Bool && v.Text == "true" }

func hasText(list lang.Value, text string) bool {
	return slices.ContainsFunc(list.Items, func(item lang.Value) bool { return item.Text == text })
}
