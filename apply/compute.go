package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/desired"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/impact"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order/schedule"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Options configure [Compute]. Only Release is required.
type Options struct {
	// Release is the name of the release.
	Release string
	// Target is the type of cluster. The zero value is [Writ].
	Target Target
	// ClusterName is the cluster's display name in the plan, and Server is its URL.
	ClusterName, Server string
	// Namespace is the namespace of the Release object. Empty means "default".
	Namespace string
	// By names the user who applies, and Source the origin of the documents. Both are
	// stored in the release's history.
	By, Source string
	// Origin is the project's repository, if that is known. The release of another
	// repository is an error without Adopt.
	Origin git.Origin
	// Undoes is the plan whose failure caused the rollback, if any.
	Undoes *Plan
	// TrustHistory allows a rollback or a delete hook to make changes that the author
	// of its revision is not known to have been authorized to make.
	TrustHistory bool
	// Adopt takes over existing objects that are unmanaged or belong to another
	// release, including the fields that kubectl and Helm manage. Without it, such
	// objects are errors.
	Adopt bool
	// ForceFields lists the paths of fields to set even if another field manager has
	// set a different value, which is otherwise a [Conflict]. "all" matches every
	// field.
	ForceFields []string
	// Waiver accepts whole kinds of risk. A plan file does not keep it.
	Waiver Waiver
	// KeepData keeps every object with which the plan would delete data, as it keeps claims.
	// It also keeps the size of a claim whose document asks for less.
	KeepData bool
	// PruneClaims deletes the claims and volumes that are no longer in the bundle, which
	// are otherwise kept.
	PruneClaims bool
	// KeepRevisions is the [CommitOptions.KeepRevisions] that the plan will be applied
	// with.
	KeepRevisions int
	// Orphan leaves objects that are no longer in the bundle in the cluster instead of
	// deleting them. They are removed from the release.
	Orphan bool
	// Forget plans the deletion of the release itself. The plan includes the delete
	// hooks of the last revision, unless SkipHooks or Orphan is set. After applying it,
	// call the function [Forget] to delete the release's record.
	Forget bool
	// SkipHooks omits the delete hooks when Forget is set.
	SkipHooks bool
	// SkipCanaries rolls out Deployments without running their canaries.
	SkipCanaries bool
	// RevokeNow ends the access of a removed Dependency with the commit, even if the apply
	// replaces its consumer's pods. Without it, the old pods keep that access until they end.
	RevokeNow bool
	// Defaulted includes defaulted fields in the plan's Drift. Otherwise they are only
	// counted.
	Defaulted bool
	// Details sets [Plan.ShowsDetails].
	Details bool
	// IgnoreFields lists fields to ignore in addition to those in the documents'
	// [api.AnnotationIgnoreFields].
	IgnoreFields []IgnoreRule
	// RevertAdditions removes the fields that were added to the release's objects
	// with kubectl or another interactive tool. Without it they are only listed
	// as drift.
	RevertAdditions bool
	// Mover, if set, lets objects move between releases without Adopt.
	Mover Mover
	// FormerReleases lists the releases, as "namespace/name", that the caller has applied
	// from the same source. Taking over objects of such a release is a [Rename] without Adopt.
	FormerReleases []string
	// Observe indicates that the cluster's namespaces default to observe mode, in which
	// undeclared connections are allowed. It affects only warnings.
	Observe bool
	// IsSynced says that a controller applies the plan with [CommitOptions.Deadline]. Such an apply
	// routinely stops between steps, so the plan omits the warning about resuming one.
	IsSynced bool
	// CheckPrometheusURL, if set, returns an error if canaries may not query a URL that
	// the project names. A caller that applies the projects of others must set it.
	CheckPrometheusURL func(*url.URL) error

	// from has what the functions of this package know about the origin of the bundle.
	from desired.Options
	// kept and orphaned are objects that the bundle lacks and that are not deleted.
	// Those in kept stay in the release.
	kept, orphaned []object.Key
	// restarted are the workloads whose pods are replaced anyway, so that they get new defaults.
	restarted []object.Key
}

// The types that [Options] refer to.
type (
	// Mover tells [Compute] about the pending documents of other releases.
	Mover = change.Mover
	// IgnoreRule selects fields that keep their live values.
	IgnoreRule = change.IgnoreRule
	// ProtocolReader is a client that can tell the protocol levels of the members of Writ's cluster.
	ProtocolReader = desired.ProtocolReader
)

func (o Options) buildRef() plan.Ref {
	return plan.Ref{Release: o.Release, Namespace: cmp.Or(o.Namespace, "default"), Target: o.Target}
}

func (o Options) buildDesiredOptions() desired.Options {
	d := o.from
	d.Ref = o.buildRef()
	d.Source = o.Source
	d.Origin = o.Origin
	d.Forget = o.Forget
	d.SkipsDeleteHooks = o.SkipHooks || o.Orphan
	d.Adopt = o.Adopt
	d.FormerReleases = o.FormerReleases
	d.HasMover = o.Mover != nil
	d.IsSynced = o.IsSynced
	d.Restarted = o.restarted
	return d
}

func (o Options) buildChangeOptions() change.Options {
	c := change.Options{
		ForceFields: o.ForceFields, IgnoreFields: o.IgnoreFields, RevertAdditions: o.RevertAdditions, ListsDefaulted: o.Defaulted,
		KeepData: o.KeepData, PruneClaims: o.PruneClaims, Orphan: o.Orphan, KeepRevisions: o.KeepRevisions, Mover: o.Mover,
		Kept: o.kept, Orphaned: o.orphaned, By: o.By, TrustHistory: o.TrustHistory,
	}
	if o.Undoes != nil {
		c.Undoes = &o.Undoes.Plan
	}
	return c
}

// Compute returns the plan that applies b as the release o.Release. It writes nothing:
// a server-side dry run validates the changes and predicts their result.
//
// Rejected documents are reported as a [diag.List] with source positions. Field
// conflicts are not an error here; the plan lists them. Encrypted Secrets in b must be
// decrypted first.
func Compute(ctx context.Context, c api.Client, b *render.Bundle, o Options) (*Plan, error) {
	if o.Release == "" {
		return nil, errors.New("plan: the release has no name")
	}
	if err := cmp.Or(b.CheckDecrypted(), b.CheckCharts()); err != nil {
		return nil, err
	}

	var err error
	for range plan.Attempts {
		var p *Plan
		p, err = compute(ctx, c, b, o)
		if due, isDue := errors.AsType[defaultsDueError](err); isDue {
			o.restarted = slices.Concat(o.restarted, due)
			continue
		}
		if errors.Is(err, plan.ErrMoved) {
			continue
		}
		if err != nil || !o.KeepData {
			return p, err
		}

		holders := impact.ListDeletedHolders(&p.Plan)
		if len(holders) == 0 {
			return p, nil
		}
		o.kept = slices.Concat(o.kept, holders)
	}
	return nil, fmt.Errorf("plan, after %d attempts: %w", plan.Attempts, err)
}

// defaultsDueError names the workloads for which the plan must be computed again.
type defaultsDueError []object.Key

func (e defaultsDueError) Error() string {
	return "new defaults are due for " + display.ListSome(manifest.FormatKeys(e))
}

// compute takes a bundle through the stages once.
func compute(ctx context.Context, c api.Client, b *render.Bundle, o Options) (*Plan, error) {
	wanted, err := desired.Build(ctx, c, b, o.buildDesiredOptions())
	if err != nil {
		return nil, err
	}

	changes, err := change.Compute(ctx, wanted, o.buildChangeOptions())
	if err != nil {
		return nil, err
	}
	if due := changes.ListDueDefaults(nil); len(due) > 0 && wanted.Repairs == 0 {
		return nil, defaultsDueError(due)
	}

	course, err := schedule.Build(ctx, changes, schedule.Options{
		SkipsCanaries: o.SkipCanaries, RevokesNow: o.RevokeNow, CheckPrometheusURL: o.CheckPrometheusURL,
	})
	if err != nil {
		return nil, err
	}
	if len(course.Restarted) > 0 {
		if due := changes.ListDueDefaults(course.Restarted); len(due) > 0 {
			return nil, defaultsDueError(due)
		}
	}

	effects, err := impact.Assess(ctx, impact.Input{Changes: changes, Schedule: course, SkipsCanaries: o.SkipCanaries, Observe: o.Observe})
	if err != nil {
		return nil, err
	}

	p := &Plan{ShowsDetails: o.Details, bundle: b, options: o, origins: wanted.Origins}
	return p, p.assemble(ctx, changes, course, effects)
}

// assemble fills a plan with the results of the stages.
func (p *Plan) assemble(ctx context.Context, changes *change.Set, course *schedule.Result, effects *impact.Result) error {
	cluster, err := state.ReadClusterID(ctx, changes.Cluster.Client)
	if err != nil {
		return err
	}
	handover, err := impact.PlanHandover(ctx, changes)
	if err != nil {
		return err
	}

	o := p.options
	p.Plan = plan.Plan{
		Ref: changes.Ref, Cluster: cluster, ClusterName: o.ClusterName, Server: o.Server, Digest: changes.Given.Digest, Source: o.Source,
		Rollback: changes.Rollback, Revision: changes.Revision, Created: time.Now().UTC().Truncate(time.Second),
		Kinds: changes.Cluster.Kinds.Recall(), Objects: changes.ListObjects(), Steps: course.Steps, Finished: changes.Finished, DeleteHooks: changes.DeleteHooks,
		Impact: effects.Impact, Held: len(changes.Record.Spec.Inventory), RevokesNow: o.RevokeNow,
		Conflicts: changes.Conflicts, Drift: changes.Drift, Defaulted: changes.Defaulted,
		Others: handover.Records, Rename: handover.Rename, IsDeletion: o.Forget, Waiver: o.Waiver,
	}

	p.Probe = changes.PlanProbe()
	p.protect(changes.FindUnprotected(), changes.Record.Object)
	if changes.Renamed != nil {
		p.protect(changes.FindUnprotected(), changes.Renamed.Object)
	}

	for i, x := range p.Objects {
		p.Objects[i].Disruption = effects.Disruptions[x.Key]
		if losses := impact.ListLosses(&p.Plan, x); len(losses) > 0 {
			p.Objects[i].DataLoss = losses[0].Text
		}
	}
	p.Risks = p.ListRisks()

	isSuperseded := func(text string) bool {
		return slices.ContainsFunc(effects.Superseded, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
	}
	p.Warnings = slices.Concat(
		changes.State.Warnings, slices.DeleteFunc(slices.Clone(changes.Warnings), isSuperseded), course.Warnings, handover.Warnings, effects.Warnings,
	)

	p.Record, err = buildRecord(p, changes, course)
	return err
}

// protect turns on the protections of a plan, except those that are off in the settings and
// in the release, which may be zero. So the apply that turns one off is still protected.
func (p *Plan) protect(settings render.Unprotected, release object.Object) {
	recorded := settings
	if !release.IsZero() {
		recorded = record.ReadUnprotected(release)
	}

	p.ProtectsData = p.ProtectsData || !settings.Data || !recorded.Data
	p.ProtectsAvailability = p.ProtectsAvailability || !settings.Availability || !recorded.Availability
}

// ListKeys returns the set of objects that the release would contain after applying b,
// including those generated for o.Target.
func ListKeys(ctx context.Context, c api.Client, b *render.Bundle, o Options) (map[object.Key]bool, error) {
	return desired.ListKeys(ctx, c, b, o.buildRef())
}

// SelectRendering returns the bundle to plan for sources with Helm charts: install, which
// was rendered with .Release.IsInstall, or the result of renderUpgrade.
//
// An install stays one until its documents or Secret values change, so repeating or resuming
// it applies the same documents. Decrypt install first: encrypted values are not compared.
// Of o, only Release, Namespace, Target, Adopt and FormerReleases are used.
func SelectRendering(ctx context.Context, c api.Client, install *render.Bundle, renderUpgrade func() (*render.Bundle, error), o Options) (*render.Bundle, error) {
	return desired.SelectRendering(ctx, c, install, renderUpgrade, o.buildDesiredOptions())
}
