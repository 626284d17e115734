package review

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/apply/internal/impact"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/risk"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

// Category classifies a [Risk].
type Category string

// The categories of a [Risk].
const (
	// Deletion marks an object that is deleted.
	Deletion Category = "deletion"
	// Replacement marks an object that is deleted and recreated.
	Replacement Category = "replacement"
	// NewRights marks a change that grants RBAC permissions.
	NewRights Category = "rights"
	// OpenedAccess marks a change that widens network access.
	OpenedAccess Category = "access"
	// Orphaned marks an object that leaves the release but stays in the cluster.
	Orphaned Category = "orphan"
	// NewProvider marks a Dependency that another server will serve.
	NewProvider Category = "provider"
	// LeftData marks an instance or a provider whose data the application no longer sees.
	LeftData Category = "data"
	// WrongImage marks an instance whose new image cannot open its data.
	WrongImage Category = "image"
	// BrokenReference marks an object whose reference has lost its target.
	BrokenReference Category = "reference"
	// NewOwner marks an object that one controller may delete before another takes it over.
	NewOwner Category = "owner"
	// IgnoredChange marks a change to a field that the object's controller is told to ignore.
	IgnoredChange Category = "ignored"
)

// Risk is a consequence of a change that is shown before all differences.
type Risk struct {
	// Category is the type of risk.
	Category Category `json:"category"`
	// Object identifies the affected document.
	Object
	// Text describes the risk as a phrase that follows the object's name, such as "is
	// deleted".
	Text string `json:"text"`
	// Gate describes how Flux or Argo CD refuses or delays the change, if it does.
	Gate string `json:"gate,omitempty"`
	// Field is the immutable field of a [Replacement], or the field of a [BrokenReference].
	Field string `json:"field,omitempty"`
}

// MarkObserved adjusts r for a comparison of two observed states of a cluster, whose
// changes have already happened regardless of the objects' annotations. It clears
// hooks, closures, gates and broken references, and reports orphaned objects as deleted.
func (r *Review) MarkObserved() {
	r.Hooks = nil
	r.Unresolved = nil
	r.Closures = nil // provisioned objects are among the changes

	needAllObjects := []Category{BrokenReference, LeftData, WrongImage} // unchanged objects are unknown
	r.Risks = slices.DeleteFunc(r.Risks, func(x Risk) bool { return slices.Contains(needAllObjects, x.Category) })
	for i := range r.Risks {
		x := &r.Risks[i]
		if x.Gate = ""; x.Category == Orphaned {
			x.Category, x.Text = Deletion, appendDataLoss("is deleted", x.Key)
		}
	}
}

func appendDataLoss(text string, k object.Key) string {
	if loss := protect.DescribeDataLoss(k); loss != "" {
		return text + "; " + loss
	}
	return text
}

func listCRDs(p Pair) []object.Object {
	var crds []object.Object
	for _, b := range []*render.Bundle{p.Old, p.New} {
		for _, d := range documents(b) {
			if api.Definition.Is(d.Object) {
				crds = append(crds, d.Object)
			}
		}
	}
	return crds
}

// recordRisks records the risks of the object that was last added to g.
func (c *comparison) recordRisks(g *Group, old, new object.Object) {
	o := g.Objects[len(g.Objects)-1]
	add := func(category Category, texts ...string) {
		for _, text := range texts {
			c.review.Risks = append(c.review.Risks, Risk{Category: category, Object: o, Text: text})
			g.Risky = true
		}
	}
	if c.compiled && lower.IsGenerated(old, new) {
		c.generated.Add(old, new)
		return
	}
	switch keep := protect.FindKeepMarker(old); {
	case new.IsZero() && keep != "":
		add(Orphaned, "leaves the release but is kept in the cluster ("+keep+")")
		return
	case new.IsZero() && c.pair.IsSecondInstallation && o.Key.Namespace != "":
		add(Orphaned, "stays in the old release, because namespace "+c.pair.Namespace+" gets a second one")
	case new.IsZero() && c.pair.IsRelease && protect.OutlivesDocument(old):
		add(Orphaned, "is no longer in the documents, and is kept with its data")
	case new.IsZero():
		add(Deletion, appendDataLoss("is deleted", o.Key))
	case !old.IsZero() && !isHook(new): // a hook is recreated for every run
		if paths, err := c.immutable.FindChanged(old, new); err != nil {
			add(Replacement, "could not be checked for immutable fields: "+err.Error())
		} else if len(paths) > 0 {
			text := "is replaced (deleted and created again) because " + paths[0] + " is immutable"
			add(Replacement, appendDataLoss(text, o.Key))
			c.review.Risks[len(c.review.Risks)-1].Field = paths[0]
		}
	}
	if move := change.CompareProviders(old, new); move != nil {
		add(NewProvider, move.Describe())
	}
	add(NewRights, risk.DescribeNewRights(old, new)...)
	add(OpenedAccess, risk.DescribeOpenedAccess(old, new)...)
	g.Risky = g.Risky || !new.IsZero() && (api.DependencyKind.Is(new) || api.OfferKind.Is(new))
}

func (c *comparison) recordBrokenReferences(p Pair) {
	for _, b := range check.FindUnresolvedReferences(documents(p.Old), documents(p.New)) {
		x := Risk{
			Category: BrokenReference, Environment: p.Environment, Key: b.Referrer, Pos: b.Pos, Field: b.Path,
			Text: strings.TrimSuffix(b.Path+": "+b.Message+"; "+b.Hint, "; "),
		}
		if b.IsNew {
			x.Text = b.Path + ": " + b.Message
			c.review.Unresolved = append(c.review.Unresolved, x)
		} else {
			c.review.Risks = append(c.review.Risks, x)
		}
	}
}

func (c *comparison) recordLeftData(p Pair) {
	for _, d := range impact.CompareData(p.Old, p.New) {
		source, _ := p.Old.Find(d.Source)
		c.review.Risks = append(c.review.Risks, Risk{
			Category: LeftData, Environment: p.Environment, Key: d.Source, Pos: source.Origin.Pos,
			Text: "leaves the data of " + d.Store + " behind: " + d.Why + "; to keep using it, " + d.Hint,
		})
	}
}

// recordWrongImages assumes that the instances have the data of the old documents.
func (c *comparison) recordWrongImages(p Pair) {
	existing, _ := access.ExpandInstances(custody.IndexDeclarations(listObjects(p.Old))) // the closures name the failures
	for _, w := range custody.FindWrongImages(listObjects(p.New), access.NewObjects(existing).Get) {
		source, _ := p.New.Find(w.Source)
		c.review.Risks = append(c.review.Risks, Risk{
			Category: WrongImage, Environment: p.Environment, Key: w.Source, Pos: source.Origin.Field(w.Path),
			Text: "is refused if the base was applied: " + w.Message + "; " + w.Hint,
		})
	}
}

// section is a list that precedes the differences. Its lines start with a mark.
type section struct {
	Title string
	Lines []string
}

// listSections returns the non-empty sections, which all formats share.
func (r *Review) listSections() []section {
	var failures []string
	for _, e := range r.Environments {
		if e.BaseError != "" {
			failures = append(failures, "! "+strings.TrimPrefix(e.Name+": ", ": ")+e.BaseError)
		}
	}
	if len(failures) > 0 {
		failures = slices.Insert(failures, 0, "! Objects of the failing parts may appear as added; their deletions and replacements may be missing.")
	}
	return dropEmpty([]section{
		{titleFindings, r.formatFindings(false)},
		{titleNotReviewed, formatFiles(r.NotReviewed)},
		{titleErrors, r.formatFailures(false)},
		{"The base does not render", failures},
		{titleImages, r.formatImages()},
		{"Incompatible versions", r.formatRisks("! ", WrongImage)},
		{"Needs consent", r.formatConsents()},
		{"Interruptions", r.formatInterruptions()},
		{"Providers", r.formatRisks("! ", NewProvider)},
		{"Data left behind", r.formatRisks("! ", LeftData)},
		{"Deletions", r.formatRisks("- ", Deletion)},
		{"Replacements", r.formatRisks("! ", Replacement)},
		{"Changes of owner", r.formatOwnerChanges()},
		{"Changes that Argo CD ignores", r.formatRisks("! ", IgnoredChange)},
		{"Broken references", r.formatRisks("! ", BrokenReference)},
		{titleUnresolved, r.formatUnresolved()},
		{"New RBAC rights", r.formatRisks("+ ", NewRights)},
		{"Settings", r.formatSettings()},
		{"Access", r.accessLines()},
		{"Pinned images", r.formatPins()},
		{"Provisioning", r.formatClosures()},
		{"Hook stages", r.formatHooks()},
		{"Kept", r.formatRisks("! ", Orphaned)},
		{titleLimits, r.formatFindings(true)},
		{"Labels", r.formatSharedLabels()},
	})
}

func dropEmpty(sections []section) []section {
	return slices.DeleteFunc(sections, func(s section) bool { return len(s.Lines) == 0 })
}

// formatRisks lists objects that hold data first, so a size limit drops them last.
func (r *Review) formatRisks(mark string, category Category) []string {
	var stateful, stateless []string
	for _, x := range r.Risks {
		if x.Category != category {
			continue
		}
		line := strings.TrimSuffix(mark+x.name()+" "+x.Text+"; "+x.Gate, "; ")
		if protect.DescribeDataLoss(x.Key) != "" {
			stateful = append(stateful, line)
		} else {
			stateless = append(stateless, line)
		}
	}
	return append(stateful, stateless...)
}
