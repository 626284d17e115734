// Package review tells what differs between two renderings of a configuration,
// for people who decide about it: changes that many objects share are told
// once, deletions, replacements, new rights and access come first, and values
// of Secrets are never shown. It is pure.
package review

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/risk"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Pair is one environment in both renderings; nil where it does not exist.
type Pair struct {
	Environment string
	Old, New    *render.Bundle
	// BaseError is set if the base failed to render. Old then holds the part that
	// did render, if any. The review shows only the error's positions, since its
	// message may quote a secret.
	BaseError error
	// OldTarget and NewTarget are "writ", "kube", or "" if the environment can have
	// either. Under "kube", access is that of the policies compiled for Release.
	OldTarget, NewTarget string
	Release              string
}

// Review is what differs.
type Review struct {
	// Base and Head name what was compared.
	Base         string        `json:"base"`
	Head         string        `json:"head"`
	Environments []Environment `json:"environments"`
	// Risks are deletions, replacements, new RBAC rights and opened access.
	Risks []Risk `json:"risks,omitempty"`
	// Opened and Closed are connections that come and go.
	Opened []Access `json:"opened,omitempty"`
	Closed []Access `json:"closed,omitempty"`
	// Settings are the changes to targets and to the settings for Kubernetes.
	Settings []Setting `json:"settings,omitempty"`
	// Closures are the changes to what Dependencies provision.
	Closures []Closure `json:"closures,omitempty"`
	// Hooks run when the changes are applied.
	Hooks []Hook `json:"hooks,omitempty"`
	// Groups are the differences, those in most objects first.
	Groups []Group `json:"groups,omitempty"`
}

// Environment counts the documents of one environment.
type Environment struct {
	Name      string `json:"name"`
	Documents int    `json:"documents"`
	Added     int    `json:"added"`
	Changed   int    `json:"changed"`
	Removed   int    `json:"removed"`
	// Only is "base" or "head" when the environment is only there.
	Only string `json:"only,omitempty"`
	// BaseError says where the base failed to render, if it did.
	BaseError string `json:"baseError,omitempty"`
	// CompileError says where the head cannot be compiled for Kubernetes, if it cannot.
	CompileError string `json:"compileError,omitempty"`
	// GeneratedPolicies summarizes the changes to the policies that Writ generates.
	GeneratedPolicies string `json:"generatedPolicies,omitempty"`
}

// Access is a connection in one environment.
type Access struct {
	Environment string `json:"environment,omitempty"`
	apply.Access
	// OnlyKubernetes marks what a changed setting does if an environment without a
	// target is applied to Kubernetes.
	OnlyKubernetes bool `json:"onlyKubernetes,omitempty"`
}

// Action says what happens to the objects of a group.
type Action string

// The actions.
const (
	Added   Action = "added"
	Changed Action = "changed"
	Removed Action = "removed"
)

// Group is one difference, and the objects that it is in.
type Group struct {
	Action  Action        `json:"action"`
	Kind    string        `json:"kind"`
	Changes []diff.Change `json:"changes,omitempty"`
	// Content is the document that is added or removed, as YAML.
	Content string   `json:"content,omitempty"`
	Objects []Object `json:"objects"`
	// Risky groups are shown first and are never folded.
	Risky bool `json:"risky,omitempty"`

	// base is an object that Changes apply to.
	base object.Object
}

// Object is one document of a group. Pos is where it, or the first change in
// it, is written.
type Object struct {
	Environment string        `json:"environment,omitempty"`
	Key         object.Key    `json:"key"`
	Pos         diag.Position `json:"pos,omitzero"`
}

// Compare tells what differs in every environment.
func Compare(base, head string, pairs []Pair) (*Review, error) {
	c := comparison{
		review: &Review{Base: base, Head: head},
		groups: map[string]*Group{}, sealer: secret.NewSealer(),
	}
	for _, p := range pairs {
		if err := c.environment(p); err != nil {
			return nil, err
		}
	}
	for _, g := range c.order {
		c.review.Groups = append(c.review.Groups, *g)
	}
	slices.SortStableFunc(c.review.Groups, func(a, b Group) int { return cmp.Compare(len(b.Objects), len(a.Objects)) })
	return c.review, nil
}

// Empty reports whether nothing differs.
func (r *Review) Empty() bool { return len(r.Groups)+len(r.Settings) == 0 && !r.hasBaseError() }

func (r *Review) hasBaseError() bool {
	return slices.ContainsFunc(r.Environments, func(e Environment) bool { return e.BaseError != "" })
}

// describeErrors names only positions, since a message may quote a secret.
func describeErrors(err error, fallback string) string {
	var places []string
	for _, d := range diag.From(err) {
		if d.Pos.File != "" && !slices.Contains(places, d.Pos.String()) {
			places = append(places, d.Pos.String())
		}
	}
	if len(places) == 0 {
		return fallback
	}
	return "error at " + strings.Join(places, ", ")
}

type comparison struct {
	review *Review
	groups map[string]*Group
	order  []*Group
	sealer secret.Sealer
	// immutable is for the current environment.
	immutable risk.ImmutableFields
	// compiled says that the current environment was compiled for Kubernetes.
	compiled  bool
	generated lower.PolicySummary
}

func documents(b *render.Bundle) []render.Document {
	if b == nil {
		return nil
	}
	return b.Documents
}

// dropMalformed removes the documents of a broken base that cannot be compared:
// Secrets whose values are not where they would be hidden, and Dependencies that
// do not decode.
func dropMalformed(b *render.Bundle) *render.Bundle {
	return &render.Bundle{Kubernetes: cmp.Or(b, new(render.Bundle)).Kubernetes, Documents: slices.DeleteFunc(slices.Clone(documents(b)), func(d render.Document) bool {
		kind, _ := api.Lookup(d.Object.Group(), d.Object.Kind())
		if strings.EqualFold(d.Object.Kind(), secret.Kind) && !api.Secret.Is(d.Object) {
			return true
		}
		return (api.Secret.Is(d.Object) || api.DependencyKind.Is(d.Object)) && len(admission.Strict(kind, d.Object)) > 0
	})}
}

func (c *comparison) environment(p Pair) error {
	e := Environment{Name: p.Environment, Documents: len(documents(p.New))}
	c.immutable = risk.ImmutableFields{CRDs: listCRDs(p)}
	switch {
	case p.BaseError != nil:
		e.BaseError = describeErrors(p.BaseError, "see the warnings of writ diff for the error")
		p.Old = dropMalformed(p.Old)
	case p.Old == nil:
		e.Only = "head"
	case p.New == nil:
		e.Only = "base"
	}
	c.compiled, c.generated = lower.IsCompiled(slices.Concat(documents(p.Old), documents(p.New))), lower.PolicySummary{}
	was := map[object.Key]render.Document{}
	for _, d := range documents(p.Old) {
		was[d.Object.Key()] = d
	}
	is, replaced := map[object.Key]bool{}, map[object.Key]render.Document{}
	for _, d := range documents(p.New) {
		is[d.Object.Key()] = true
	}
	for _, d := range documents(p.Old) {
		if stem, ok := display.TrimHash(d.Object.Key()); ok && !is[d.Object.Key()] {
			replaced[stem] = d
		}
	}
	for _, d := range documents(p.New) {
		old, ok := was[d.Object.Key()]
		if stem, isHashed := display.TrimHash(d.Object.Key()); !ok && isHashed {
			if old, ok = replaced[stem]; ok {
				is[old.Object.Key()] = true
				delete(replaced, stem)
			}
		}
		switch {
		case !ok:
			e.Added++
			c.whole(Added, p.Environment, d)
		case string(old.Object.JSON()) != string(d.Object.JSON()):
			if c.changed(p.Environment, old, d) {
				e.Changed++
			}
		}
	}
	for _, d := range documents(p.Old) {
		if !is[d.Object.Key()] {
			e.Removed++
			c.whole(Removed, p.Environment, d)
		}
	}
	settings := compareSettings(p)
	c.review.Settings = append(c.review.Settings, settings...)
	if err := c.compareAccess(p, &e, len(settings) > 0); err != nil {
		return err
	}
	e.GeneratedPolicies = c.generated.String()
	c.review.Environments = append(c.review.Environments, e)
	c.review.Closures = append(c.review.Closures, compareClosures(p)...)
	if e.Added+e.Changed+e.Removed > 0 {
		c.review.Hooks = append(c.review.Hooks, listHooks(p)...)
	}
	return nil
}

// whole adds a document that is added or removed as such.
func (c *comparison) whole(a Action, environment string, d render.Document) {
	tree := d.Object.Tree()
	if secret.Is(d.Object.Key()) {
		tree = c.sealer.Tree(secret.Fold(tree))
	}
	b := render.FromObjects(nil)
	if o, err := object.FromTree(tree); err == nil {
		b = render.FromObjects([]object.Object{o})
	}
	content := string(b.YAML())
	// One document in several environments may be in a namespace of each.
	if meta, ok := tree["metadata"].(map[string]any); ok {
		delete(meta, "namespace")
	}
	text, _ := object.Marshal(tree) // came from JSON
	g := c.group(a, d.Object.Key(), string(text))
	g.Content = cmp.Or(g.Content, content)
	g.Objects = append(g.Objects, Object{environment, d.Object.Key(), d.Origin.Pos})
	if a == Added {
		c.recordRisks(g, object.Object{}, d.Object)
	} else {
		c.recordRisks(g, d.Object, object.Object{})
	}
}

// changed adds what differs between two versions; false when they mean the same.
func (c *comparison) changed(environment string, old, new render.Document) bool {
	k := new.Object.Key()
	kind, _ := api.Lookup(k.Group, k.Kind)
	was, is := old.Object.Tree(), new.Object.Tree()
	if secret.Is(k) {
		was, is = secret.Fold(was), secret.Fold(is)
	}
	changes := diff.Compare(kind, was, is)
	if len(changes) == 0 {
		return false
	}
	pos := new.Origin.Field(changes[0].Path)
	if secret.Is(k) {
		for i, ch := range changes {
			changes[i].Old, changes[i].New = c.sealer.Value(ch.Path, ch.Old), c.sealer.Value(ch.Path, ch.New)
		}
	}
	text, _ := object.Marshal(changes) // came from JSON
	g := c.group(Changed, k, string(text))
	g.Changes, g.base = changes, old.Object
	g.Objects = append(g.Objects, Object{environment, k, pos})
	if old.Object.Key() == k { // else they are two versions of a hashed ConfigMap
		c.recordRisks(g, old.Object, new.Object)
	}
	return true
}

func (c *comparison) group(a Action, k object.Key, content string) *Group {
	kind := k.Kind
	if k.Group != "" {
		kind += "." + k.Group
	}
	sum := sha256.Sum256([]byte(string(a) + "\n" + kind + "\n" + content))
	id := hex.EncodeToString(sum[:])
	g, ok := c.groups[id]
	if !ok {
		g = &Group{Action: a, Kind: kind}
		c.groups[id] = g
		c.order = append(c.order, g)
	}
	return g
}

// Summary is the review in one line.
func (r *Review) Summary() string {
	added, changed, removed := 0, 0, 0
	for _, e := range r.Environments {
		added, changed, removed = added+e.Added, changed+e.Changed, removed+e.Removed
	}
	counts := fmt.Sprintf("%d added, %d changed, %d removed", added, changed, removed)
	if r.hasBaseError() {
		return "the base does not render; " + counts
	}
	if added+changed+removed == 0 && len(r.Settings) > 0 {
		return "only settings change"
	}
	if added+changed+removed == 0 {
		return "no document changes"
	}
	return counts
}

// title is a group in one line.
func (g Group) title() string {
	if len(g.Objects) == 1 {
		return fmt.Sprintf("%s %s", g.Action, g.Objects[0].name())
	}
	what := "same change"
	if g.Action != Changed {
		what = "same document " + string(g.Action)
	}
	return fmt.Sprintf("%s in %d objects of kind %s", what, len(g.Objects), g.Kind)
}

func (o Object) name() string {
	if o.Environment == "" {
		return o.Key.String()
	}
	return o.Environment + ": " + o.Key.String()
}

// names lists the objects of a group, at most so many.
func (g Group) names(most int) string {
	var names []string
	for i, o := range g.Objects {
		if i == most {
			names = append(names, fmt.Sprintf("and %d more", len(g.Objects)-most))
			break
		}
		names = append(names, o.name())
	}
	return strings.Join(names, ", ")
}

// lines are a group's difference as lines that begin with "-", "+", " " or "@@".
func (g Group) lines() []string {
	var out []string
	mark := map[Action]string{Added: "+ ", Removed: "- "}[g.Action]
	for line := range strings.Lines(strings.TrimSuffix(strings.TrimPrefix(g.Content, "---\n"), "\n")) {
		out = append(out, mark+strings.TrimSuffix(line, "\n"))
	}
	for _, c := range display.AlignLists(g.base, g.Changes) {
		out = append(out, formatChange(c.Change)...)
	}
	return out
}

func formatChange(c diff.Change) []string {
	if !display.FitsInline(c.Old, c.New) {
		return append([]string{"@@ " + c.Path + " @@"}, display.DiffValues(c.Old, c.New)...)
	}
	var out []string
	texts := display.Contrast("", c.Old, c.New)
	if c.Old != nil {
		out = append(out, "- "+c.Path+": "+texts[0])
	}
	if c.New != nil {
		out = append(out, "+ "+c.Path+": "+texts[1])
	}
	return out
}

// ContrastValues formats two versions of a JSON value on one line each. Long
// values are reduced to where they first differ. A nil value is "(none)".
func ContrastValues(old, new any) (was, is string) {
	texts := display.Contrast("(none)", old, new)
	return texts[0], texts[1]
}
