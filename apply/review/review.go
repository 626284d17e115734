// Package review compares two renderings of a configuration, such as the base and head
// of a pull request, and formats the differences for a reviewer.
//
// Call [Compare] with one [Pair] of bundles for each environment. Format the result
// with [Review.Text], [Review.Markdown] or [Review.HTML], or marshal it as JSON.
//
// A change that several objects share is shown once. Interruptions, deletions,
// replacements, new RBAC permissions and opened network access come first. Secret values
// are never shown. The package reads no files and contacts no cluster.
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
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Pair holds the base and head renderings of one environment.
type Pair struct {
	// Environment is the environment's name, or empty if the project has none.
	Environment string
	// Old and New are the bundles of the base and the head. A bundle is nil if the
	// environment does not exist on that side.
	Old, New *render.Bundle
	// BaseError is set if the base failed to render. Old then holds the part that
	// did render, if any. The review shows only the error's positions, since its
	// message may quote a secret.
	BaseError error
	// OldTarget and NewTarget are "writ", "kube", or "" if the environment can be
	// applied to either. For "kube", network access is computed from the compiled
	// policies.
	OldTarget, NewTarget string
	// Release is the release name for which Kubernetes policies are compiled.
	Release string
	// OldDestination and NewDestination say where each side is applied.
	OldDestination, NewDestination Destination
	// PredictInterruptions requests [Review.Interruptions]. Set it if New is to be applied
	// to a cluster that runs Old.
	PredictInterruptions bool
	// IsRelease says that Writ applies the environment, as a release in Namespace. The review
	// then has its [Environment.Risks]. Another tool may delete what Writ would keep.
	IsRelease bool
	Namespace string
	// IsSecondInstallation says that New is a release in another namespace, which leaves Old running.
	IsSecondInstallation bool

	// oldEnvironment is the name in the base, if the environment is renamed.
	oldEnvironment string
}

// Destination holds the settings of writ.yaml that select an environment's release and
// cluster. Each is empty if it is unset.
type Destination struct {
	// Name is the project's name, with which the release's name starts.
	Name string
	// Context and Server pin the cluster.
	Context, Server string
	// CopyHost is copies.host, and CopyShare has the entries of copies.share, separated
	// by spaces.
	CopyHost, CopyShare string
}

// Review holds the differences between two renderings. Create one with [Compare].
type Review struct {
	// Base is the label of the old rendering, such as a Git ref.
	Base string `json:"base"`
	// Head is the label of the new rendering.
	Head string `json:"head"`
	// NotReviewed lists the changed files whose effect is unknown. It is left to the caller
	// of [Compare], like Failures, Varying and Ignored.
	NotReviewed []File `json:"notReviewed,omitempty"`
	// Failures lists the errors of the head.
	Failures []Failure `json:"failures,omitempty"`
	// Findings lists what writ check reports for the head and not for the base. It is left to
	// the caller.
	Findings []Finding `json:"findings,omitempty"`
	// Environments has one summary for each [Pair], in the same order.
	Environments []Environment `json:"environments"`
	// Interruptions lists what the documents show to be unavailable during the apply. A plan
	// can find more, because it reads the cluster.
	Interruptions []Interruption `json:"interruptions,omitempty"`
	// Risks lists deletions, orphaned objects, replacements, broken references, new RBAC
	// permissions and opened access.
	Risks []Risk `json:"risks,omitempty"`
	// Unresolved lists the new references whose targets are not among the documents. They may
	// exist in the cluster. A reference that had a target is among Risks instead.
	Unresolved []Risk `json:"unresolved,omitempty"`
	// Opened lists the connections that only the head allows.
	Opened []Access `json:"opened,omitempty"`
	// Closed lists the connections that only the base allows.
	Closed []Access `json:"closed,omitempty"`
	// Settings lists the changes to targets, destinations and the settings for Kubernetes.
	Settings []Setting `json:"settings,omitempty"`
	// Closures lists the changes to what Dependencies provision.
	Closures []Closure `json:"closures,omitempty"`
	// Hooks lists the hooks that run when the changes are applied.
	Hooks []Hook `json:"hooks,omitempty"`
	// Groups lists the distinct differences. The groups with the most objects come first.
	Groups []Group `json:"groups,omitempty"`
	// Varying lists the fields that a changed chart renders differently each time.
	Varying []Field `json:"varying,omitempty"`
	// ChangedImages names the built images whose sources have changed. Documents have
	// placeholders for them, so [Review.Empty] ignores them. It is left to the caller.
	ChangedImages []string `json:"changedImages,omitempty"`
	// Pins lists the pinned images that change, with their source commits. It is left to the caller.
	Pins []PinChange `json:"pins,omitempty"`
	// Ignored lists the files that the project keeps out of NotReviewed.
	Ignored []File `json:"ignored,omitempty"`
	// OtherFiles names the changed files that no program reads and that are not configuration,
	// such as an application's source. It is left to the caller.
	OtherFiles []string `json:"otherFiles,omitempty"`
}

// Environment summarizes the differences in one environment.
type Environment struct {
	// Name is the name of the environment.
	Name string `json:"name"`
	// Documents is the number of documents in the head.
	Documents int `json:"documents"`
	// Added is the number of documents that only the head has.
	Added int `json:"added"`
	// Changed is the number of documents that differ.
	Changed int `json:"changed"`
	// Removed is the number of documents that only the base has.
	Removed int `json:"removed"`
	// Only is "base" or "head" if the environment exists on that side only.
	Only string `json:"only,omitempty"`
	// BaseError is set if the base failed to render. It gives the errors' positions.
	BaseError string `json:"baseError,omitempty"`
	// CompileError is set if the head cannot be compiled for Kubernetes. It gives the
	// errors' positions.
	CompileError string `json:"compileError,omitempty"`
	// GeneratedPolicies summarizes the changes to the policies that Writ generates.
	GeneratedPolicies string `json:"generatedPolicies,omitempty"`
	// Risks lists those that the plan will have, as far as the documents show them.
	Risks []apply.Risk `json:"risks,omitempty"`
}

// Access is a network connection that opens or closes in one environment.
type Access struct {
	// Environment is the name of the environment.
	Environment string `json:"environment,omitempty"`
	// Access describes the connection.
	apply.Access
	// OnlyKubernetes reports whether the change results from a changed setting in an
	// environment without a target, and takes effect only on Kubernetes.
	OnlyKubernetes bool `json:"onlyKubernetes,omitempty"`
}

// Action is the type of change that a [Group] describes.
type Action string

// The actions of a [Group]: its documents are only in the head, differ between the base
// and the head, or are only in the base.
const (
	Added   Action = "added"
	Changed Action = "changed"
	Removed Action = "removed"
)

// Group is one difference and all the objects that share it.
type Group struct {
	// Action is the type of change.
	Action Action `json:"action"`
	// Kind is the objects' kind with its API group, if any, such as "Deployment.apps".
	Kind string `json:"kind"`
	// Changes lists the changed fields if Action is [Changed].
	Changes []diff.Change `json:"changes,omitempty"`
	// Content is the added or removed document, as YAML.
	Content string `json:"content,omitempty"`
	// Objects lists the affected objects. It is never empty.
	Objects []Object `json:"objects"`
	// Risky reports whether the group is shown first and never collapsed.
	Risky bool `json:"risky,omitempty"`

	// base is an object that Changes apply to.
	base object.Object
}

// Object identifies a document in one environment.
type Object struct {
	// Environment is the name of the environment.
	Environment string `json:"environment,omitempty"`
	// Key identifies the object.
	Key object.Key `json:"key"`
	// Pos is the source position of the document or, if it changed, of its first
	// change.
	Pos diag.Position `json:"pos,omitzero"`
	// Release names what deploys the object, such as a HelmRelease. It is left to the caller
	// of [Compare].
	Release string `json:"release,omitempty"`
}

// Compare returns the differences between the old and new bundles of each pair. base
// and head label the two sides in the output. It returns an error if the network access
// of a pair cannot be compared.
func Compare(base, head string, pairs []Pair) (*Review, error) {
	c := comparison{
		review: &Review{Base: base, Head: head},
		groups: map[string]*Group{}, sealer: secret.NewSealer(),
	}
	c.mask = secret.NewMask(listSecretValues(pairs), c.sealer.Seal)

	for _, p := range joinRenamed(pairs) {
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

// Empty reports whether no document, owner or setting differs, the base rendered without
// errors, and every changed file was reviewed.
func (r *Review) Empty() bool {
	return len(r.Groups)+len(r.Settings) == 0 && !r.changesOwners() && !r.hasBaseError() && !r.hasGaps()
}

func (r *Review) changesOwners() bool {
	return slices.ContainsFunc(r.Risks, func(x Risk) bool { return x.Category == NewOwner })
}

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
	mask   secret.Mask
	// immutable is for the current environment.
	immutable risk.ImmutableFields
	// compiled says that the current environment was compiled for Kubernetes.
	compiled bool
	// pair is the current environment.
	pair      Pair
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
	c.pair = p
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

	before := c.hideSecrets(documents(p.Old))
	after := c.hideSecrets(documents(p.New))
	was := map[object.Key]render.Document{}
	for _, d := range before {
		was[d.Object.Key()] = d
	}
	is, replaced := map[object.Key]bool{}, map[object.Key]render.Document{}
	for _, d := range after {
		is[d.Object.Key()] = true
	}
	for _, d := range before {
		if stem, ok := display.TrimHash(d.Object.Key()); ok && !is[d.Object.Key()] {
			replaced[stem] = d
		}
	}
	for _, d := range after {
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
	for _, d := range before {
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
	closures := compareClosures(p)
	c.review.Closures = append(c.review.Closures, closures...)
	if e.Added+e.Changed+e.Removed > 0 {
		c.review.Hooks = append(c.review.Hooks, listHooks(p)...)
		c.recordBrokenReferences(p)
		c.recordLeftData(p)
		c.recordWrongImages(p)
		if changes, interruptions := c.predictOrder(p); p.IsRelease && len(changes) > 0 {
			e.Risks = predictRisks(p, changes, interruptions, closures)
		}
	}

	c.review.Environments = append(c.review.Environments, e)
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
	g.Objects = append(g.Objects, Object{Environment: environment, Key: d.Object.Key(), Pos: d.Origin.Pos})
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
	for _, ch := range changes {       // the same value of another flag is another change
		text = append(text, display.FindFlag(old.Object, ch)...)
	}
	g := c.group(Changed, k, string(text))
	g.Changes, g.base = changes, old.Object
	g.Objects = append(g.Objects, Object{Environment: environment, Key: k, Pos: pos})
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

// Summary returns a one-line summary, such as "1 added, 2 changed, 0 removed".
func (r *Review) Summary() string {
	if n := len(r.formatFindings(false)); n > 0 {
		return r.summarizeChanges() + "; " + phrase.Count(n, "new finding")
	}
	return r.summarizeChanges()
}

func (r *Review) summarizeChanges() string {
	added, changed, removed := 0, 0, 0
	for _, e := range r.Environments {
		added, changed, removed = added+e.Added, changed+e.Changed, removed+e.Removed
	}
	counts := fmt.Sprintf("%d added, %d changed, %d removed", added, changed, removed) + r.summarizeGaps()
	if r.hasBaseError() {
		return "the base does not render; " + counts
	}
	if r.hasGaps() {
		return counts
	}
	if added+changed+removed == 0 && r.changesOwners() {
		return "objects change their owner"
	}
	if added+changed+removed == 0 && len(r.Settings) > 0 {
		return "only settings change"
	}
	if added+changed+removed == 0 && len(r.ChangedImages) > 0 {
		return "no document changes; the sources of images change"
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
	for _, o := range g.Objects {
		names = append(names, o.name())
	}
	return phrase.JoinFirst(names, most)
}

// lines are a group's difference as lines that begin with "-", "+", " " or "@@".
func (g Group) lines() []string {
	var out []string
	mark := map[Action]string{Added: "+ ", Removed: "- "}[g.Action]
	for line := range strings.Lines(strings.TrimSuffix(strings.TrimPrefix(g.Content, "---\n"), "\n")) {
		out = append(out, mark+strings.TrimSuffix(line, "\n"))
	}
	for _, c := range display.AlignLists(g.base, g.Changes) {
		if flag := display.FindFlag(g.base, c.Change); flag != "" {
			out = append(out, "  after "+flag+":")
		}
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
