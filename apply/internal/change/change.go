// Package change computes what becomes of each object of a release, and has the server validate
// that with a dry run. It never writes, and it never says when a change is made.
//
// A drafter compares the documents with the live objects, a pruner decides about the objects that
// have no document, and a validator runs the dry run.
package change

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/apply/internal/desired"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Options say how far a plan may go. Package apply documents them.
type Options struct {
	ForceFields                     []string
	IgnoreFields                    []IgnoreRule
	RevertAdditions, ListsDefaulted bool
	KeepData, PruneClaims, Orphan   bool
	KeepRevisions                   int
	Mover                           Mover
	// Kept and Orphaned are objects that the bundle lacks and that are not deleted.
	Kept, Orphaned []object.Key
	// By names the user who applies.
	By string
	// Undoes is the plan whose failure caused a rollback, or nil.
	Undoes       *plan.Plan
	TrustHistory bool
}

// Mover tells a plan about the pending documents of other releases, so that an
// object that moves between two releases is neither deleted nor rejected.
type Mover interface {
	// FindSuccessor describes the release that will adopt live, an object that is no
	// longer in the bundle. If it returns "", the object is pruned.
	FindSuccessor(ctx context.Context, live object.Object) (string, error)
	// MayTakeOver reports whether the plan may adopt the object k from holder, the
	// release that owns it. holder is nil if no owner is known. inDocuments reports
	// whether holder's current revision contains the object.
	MayTakeOver(ctx context.Context, k object.Key, holder *api.Release, inDocuments bool) (bool, error)
}

// Set is the result of [Compute]. The later stages only read it.
type Set struct {
	*desired.State
	// Items has the documents in apply order, and then the objects without one.
	Items []*Item
	// Provisioned are the workloads that the server writes for instances.
	Provisioned []*Item
	// Due has the hooks that run, and DueHooks their objects in the same order.
	Due      hook.Schedule
	DueHooks []plan.Hook

	// Recorded has the documents of the next revision, as they are applied.
	Recorded *render.Bundle
	// Others are the releases that objects are taken over from.
	Others map[object.Key]*record.Holder
	// JobResults is what is known of the Jobs with a TTL after the commit.
	JobResults []api.JobResult
	// MissingApprovals are those of the dry run.
	MissingApprovals []api.MissingApproval
	// DropsLeftovers says that an object which was left for later is gone.
	DropsLeftovers bool
	// RepeatsRevision says that the changes only restore the current revision.
	RepeatsRevision bool
	// Undoes is [Options.Undoes].
	Undoes *plan.Plan

	// Revision is the cluster's revision at the dry run.
	Revision  uint64
	Conflicts []plan.Conflict
	Drift     []plan.Drift
	Defaulted int
	Warnings  plan.Warnings

	options Options
	sealer  secret.Sealer
	// pack encodes Recorded once.
	pack func() ([]byte, error)
	// scaleTargets has, by namespace, the "Kind/name" of autoscaled workloads. The
	// value is false if the plan prunes the autoscaler.
	scaleTargets map[string]map[string]bool
	// survey caches SurveyPolicyEnds.
	survey *state.Survey
}

// The parts of Compute. Each adds to the Set.
type (
	drafter   struct{ *Set }
	pruner    struct{ *Set }
	validator struct{ *Set }
	grower    struct{ *Set }
)

// Compute returns the changes that make the cluster match a desired state. The error wraps
// [plan.ErrMoved] if objects have changed since they were read.
func Compute(ctx context.Context, wanted *desired.State, o Options) (*Set, error) {
	s := &Set{
		State: wanted, Recorded: wanted.Recorded, Undoes: o.Undoes, Others: map[object.Key]*record.Holder{},
		options: o, sealer: secret.NewSealer(), scaleTargets: map[string]map[string]bool{},
	}
	s.pack = sync.OnceValues(func() ([]byte, error) { return record.Pack(slices.Collect(manifest.All(s.Recorded)), s.Origins) })
	draft := &drafter{s}
	prune := &pruner{s}
	validate := &validator{s}
	grow := &grower{s}

	steps := []func(context.Context) error{
		draft.planDocuments, prune.prune, grow.planTemplateGrowth, validate.dryRun, grow.planClaimGrowth,
		validate.planHooks, validate.describeHolds,
	}
	if wanted.Repairs > 0 {
		steps = []func(context.Context) error{draft.planDocuments, prune.prune, validate.dryRun, validate.planHooks}
	}

	for _, step := range append(steps, prune.findCascades, validate.planLiveConfigs) {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// ListObjects returns the items as a plan lists them.
func (p *Set) ListObjects() []plan.ObjectPlan {
	objects := make([]plan.ObjectPlan, len(p.Items))
	for i, it := range p.Items {
		objects[i] = it.ObjectPlan
	}
	return objects
}

// DraftRevision returns the spec of the next revision, as far as the changes decide it.
func (p *Set) DraftRevision() api.ReleaseSpec {
	spec := api.ReleaseSpec{
		Revision: p.Record.Spec.Revision + 1, Digest: p.Given.Digest, AppliedBy: p.options.By, Source: p.Source,
		Inputs: p.Recorded.PublicInputs(), Rollback: p.Rollback, AlertOrigins: p.Origins.Alerts,
	}
	spec.RenamedFrom = p.Record.Spec.RenamedFrom

	createdIn := map[object.Key]int64{}
	for _, entry := range p.Record.Spec.Inventory {
		createdIn[record.ItemKey(entry)] = entry.CreatedIn
	}

	var kept []api.InventoryItem
	for _, it := range p.Items {
		if it.Action == plan.Delete || it.Action == plan.Orphan || it.Unlisted {
			continue
		}

		entry := it.BuildInventoryItem()
		if revision, isListed := createdIn[it.Key]; isListed {
			entry.CreatedIn = revision
		} else if it.Action == plan.Create {
			entry.CreatedIn = spec.Revision
		}
		// The documents of a revision or a saved plan lack the positions of their fields.
		if origin, isKnown := p.Origins.Objects[it.Key.String()]; isKnown || p.Rollback > 0 {
			entry.Origin = origin
		}
		isFormer := slices.Contains(p.FormerValues, it.Key)
		if isFormer {
			entry.Origin, entry.RetainedFor = "", p.Record.Spec.Revision
		}
		if it.Action == plan.Keep || isFormer {
			kept = append(kept, entry)
		} else {
			spec.Inventory = append(spec.Inventory, entry)
		}
	}
	slices.Reverse(kept) // a plan has them in the order of deletion
	spec.Inventory = append(spec.Inventory, kept...)
	return spec
}

// PackDocuments returns the documents of the next revision as a record stores them.
func (p *Set) PackDocuments() ([]byte, error) { return p.pack() }

// ListNamespaces returns the namespaces of the items.
func (p *Set) ListNamespaces() []string {
	namespaces := map[string]bool{}
	for _, it := range p.Items {
		namespaces[it.Key.Namespace] = true
	}
	delete(namespaces, "")
	return slices.Sorted(maps.Keys(namespaces))
}

// base keeps a live object for the plan. tree is live without the server's fields.
func (p *Set) base(live object.Object, tree map[string]any) (*plan.Base, error) {
	if secret.Is(live.Key()) {
		tree = p.sealer.Tree(tree)
	}
	o, err := object.FromTree(tree)
	if err != nil {
		return nil, err
	}
	return &plan.Base{UID: live.Meta().UID, ResourceVersion: live.Meta().ResourceVersion, Object: o, Live: live, Mask: p.Mask}, nil
}

// changes adds source positions, and takes the values of Secrets out.
func (p *Set) changes(it *Item, changes []diff.Change) []plan.FieldChange {
	out := make([]plan.FieldChange, len(changes))
	for i, c := range changes {
		if secret.Is(it.Key) {
			c.Old, c.New = p.sealer.Value(c.Path, c.Old), p.sealer.Value(c.Path, c.New)
		}
		out[i] = plan.FieldChange{Change: manifest.MaskChange(p.Mask, c), Pos: it.Origin.Field(c.Path), IsDefault: it.hasDefault(c.Path)}
	}
	return out
}

// repeatsRevision reports whether the plan only restores the current revision.
func (p *validator) repeatsRevision() bool {
	r := p.Record
	isRollback := p.Rollback > 0 && !p.Completes
	if r.Spec.Digest != p.Given.Digest || isRollback || r.Damage != nil || desired.HasBegunNextRevision(r) || !maps.Equal(r.Spec.Inputs, p.Recorded.PublicInputs()) {
		return false
	}
	return !slices.ContainsFunc(p.Items, func(it *Item) bool {
		switch {
		case it.Action == plan.Keep, it.Action == plan.Unchanged && !it.IsOnlyTaken():
			return false
		case it.Action == plan.Delete && r.Previous[it.Key].IsZero():
			return false // the revision has left it for later
		case it.Document.IsZero() || it.From != "" || !desired.MatchesRecorded(it.Document, it.Previous):
			return true
		case lower.OnlyAddsLogins(lower.DropOldLogins(it.Live), it.Document):
			return false // an overlap has ended
		}
		// No digest covers Secret values. One that only Writ has written is a new value.
		return secret.Is(it.Key) && slices.ContainsFunc(it.Changes, func(c plan.FieldChange) bool {
			return c.Old != nil && c.By == nil && strings.HasPrefix(c.Path, ".data")
		})
	})
}
