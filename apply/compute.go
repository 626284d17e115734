package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/internal/canaryplan"
	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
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
	// Rollback is the number of the revision that the bundle restores, or zero if the
	// plan is not a rollback. [ComputeRollback] sets it.
	Rollback int64
	// Restores is the revision that Rollback names. If it is zero, Compute reads it
	// from the cluster.
	Restores Revision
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
	// Defaulted includes defaulted fields in [Plan.Drift]. Otherwise they are only
	// counted.
	Defaulted bool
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
	// Poll indicates that the plan will run with [RunOptions.Poll]. Such a run
	// routinely stops between stages, so the plan omits the warning about resuming an
	// incomplete apply.
	Poll bool
	// CheckPrometheusURL, if set, returns an error if canaries may not query a URL that
	// the project names. A caller that applies the projects of others must set it.
	CheckPrometheusURL func(*url.URL) error

	// keep and orphan are objects that the bundle lacks and that are not deleted.
	// Those in keep stay in the release.
	keep, orphan []object.Key
	// restarted are the workloads whose pods are replaced anyway, so that they get new defaults.
	restarted []object.Key
	// repairs is the revision of ComputeRepair.
	repairs int64
	// completes says that Rollback is the current revision, for ComputeRemainder.
	completes bool
}

// Mover tells [Compute] about the pending documents of other releases, so that an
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

// Compute returns the plan that applies b as the release o.Release. It writes nothing:
// a server-side dry run validates the changes and predicts their result.
//
// Rejected documents are reported as a [diag.List] with source positions. Field
// conflicts are not an error here; they are listed in [Plan.Conflicts]. Encrypted
// Secrets in b must be decrypted first.
func Compute(ctx context.Context, c api.Client, b *render.Bundle, o Options) (*Plan, error) {
	if o.Release == "" {
		return nil, errors.New("plan: the release has no name")
	}
	if err := b.CheckDecrypted(); err != nil {
		return nil, err
	}
	if o.Namespace == "" {
		o.Namespace = "default"
	}
	var err error
	for range attempts {
		var plan *Plan
		plan, err = compute(ctx, c, b, o)
		if due, isDue := errors.AsType[defaultsDueError](err); isDue {
			o.restarted = slices.Concat(o.restarted, due)
			continue
		}
		if errors.Is(err, errMoved) {
			continue
		}
		if err != nil {
			return nil, err
		}

		if holders := plan.listDeletedHolders(); o.KeepData && len(holders) > 0 {
			o.keep = slices.Concat(o.keep, holders)
			continue
		}
		plan.bundle = b
		return plan, nil
	}
	return nil, fmt.Errorf("plan, after %d attempts: %w", attempts, err)
}

// attempts bounds how often a plan is computed, or committed, anew because the
// cluster moved in between. Status updates alone make that happen.
const attempts = 8

// errMoved means that objects changed between reading them and the rehearsal.
var errMoved = errors.New("objects keep changing while the plan is computed")

func compute(ctx context.Context, c api.Client, b *render.Bundle, o Options) (*Plan, error) {
	var namespaces []string
	if o.Mover != nil { // to find the release that an object comes from
		for doc := range documentsOf(b) {
			namespaces = append(namespaces, doc.Namespace())
		}
	}
	r, err := readRelease(ctx, c, o, namespaces...)
	if err != nil {
		return nil, err
	}
	given := b
	kinds := newKinds(c, documentsOf(b))
	if b, err = kinds.place(ctx, b, o.Namespace, o.Target); err != nil {
		return nil, err
	}
	if !o.restores() { // a revision is restored as it was
		if b, err = b.WithDefaults(); err != nil {
			return nil, err
		}
	}

	p := newPlanner(c, kinds, b, o)
	p.release, p.given, p.warnings = r, given, r.Warnings
	if err := p.checkRepository(); err != nil {
		return nil, err
	}
	p.openFacts(ctx, p.findStatedFacts())
	if p.cluster, err = clusterID(ctx, c); err != nil {
		return nil, err
	}
	if err := p.resolveIdentity(ctx); err != nil {
		return nil, err
	}
	if err := p.backend.compileBundle(ctx, p); err != nil {
		return nil, err
	}
	if err := p.readOtherReleases(ctx); err != nil {
		return nil, err
	}
	p.recorded = p.bundle
	if p.origins, err = p.findOrigins(ctx, b); err != nil {
		return nil, err
	}
	p.pack = sync.OnceValues(func() ([]byte, error) { return record.Pack(slices.Collect(documentsOf(p.recorded)), p.origins) })
	if err := p.addHomeNamespace(ctx); err != nil {
		return nil, err
	}
	if err := p.separateHooks(); err != nil {
		return nil, err
	}
	var reads errgroup.Group
	reads.Go(func() error { return r.LoadPrevious(ctx, c) })
	liveErr := p.live.expect(ctx, p.keys())
	if err := cmp.Or(reads.Wait(), liveErr); err != nil {
		return nil, err
	}
	if p.mask, err = readMask(ctx, p.live, p.keys(), b); err != nil {
		return nil, err
	}

	p.warnIfIncomplete()
	p.warnIfCanaryIsUndone()
	if r.Damage != nil {
		p.warnings = append(p.warnings, fmt.Sprintf("revision %d cannot be rolled back to: %v", r.Spec.Revision, r.Damage))
	}
	if o.Rollback > 0 {
		p.skipLostSecrets()
	}

	if o.repairs > 0 {
		err = p.planRepair(ctx)
	} else {
		err = p.planRevision(ctx)
	}
	if err != nil {
		return nil, err
	}

	if err := p.verifyRollback(ctx); err != nil {
		return nil, err
	}
	return p.finish(ctx)
}

// planRevision plans the changes that the documents ask for, and their stages.
func (p *planner) planRevision(ctx context.Context) error {
	if p.options.Forget {
		if err := p.loadDeleteHooks(ctx); err != nil {
			return err
		}
	}
	p.findChangedDeleteHooks()

	p.skipFinishedJobs()
	if err := p.planDocuments(ctx); err != nil {
		return err
	}
	if err := p.prune(ctx); err != nil {
		return err
	}
	if err := p.planTemplateGrowth(ctx); err != nil {
		return err
	}

	p.backend.orderItems(p.items)
	if err := p.dryRun(ctx); err != nil {
		return err
	}
	if err := p.planClaimGrowth(ctx); err != nil {
		return err
	}
	p.planJobResults()

	if err := p.planHookStages(ctx); err != nil {
		return err
	}
	if err := p.planOrder(ctx); err != nil {
		return err
	}
	if due := p.listDueDefaults(); len(due) > 0 {
		return defaultsDueError(due)
	}
	if err := p.planLogins(ctx); err != nil {
		return err
	}
	if err := p.planRotations(); err != nil {
		return err
	}
	p.warnAboutRouting()
	if err := p.warnOfTerminatingClaims(ctx); err != nil {
		return err
	}
	if err := p.planWaves(ctx); err != nil {
		return err
	}
	return p.planCanaries(ctx)
}

// ListKeys returns the set of objects that the release would contain after applying b,
// including those generated for o.Target.
func ListKeys(ctx context.Context, c api.Client, b *render.Bundle, o Options) (map[object.Key]bool, error) {
	b, err := newKinds(c, documentsOf(b)).place(ctx, b, o.Namespace, o.Target)
	if err != nil {
		return nil, err
	}
	keys := map[object.Key]bool{}
	for _, d := range slices.Concat(b.Documents, o.Target.backend().listGenerated(b, o.Release)) {
		keys[d.Object.Key()] = true
	}
	return keys, nil
}

func newPlanner(c api.Client, k *kinds, b *render.Bundle, o Options) *planner {
	return &planner{
		client: c, backend: o.Target.backend(), kinds: k, live: newReader(c, k), bundle: b, options: o, sealer: secret.NewSealer(),
		others: map[object.Key]*record.Holder{}, skipped: map[object.Key]bool{}, scaleTargets: map[string]map[string]bool{},
		listed: map[object.Key][]object.Object{},
	}
}

// planner is one computation of a plan.
type planner struct {
	client   api.Client
	backend  backend
	kinds    *kinds
	live     *reader
	bundle   *render.Bundle
	options  Options
	release  *record.Release
	sealer   secret.Sealer
	mask     secret.Mask
	items    []*item
	facts    *facts.Set
	warnings []string
	revision uint64
	cluster  string
	// given is the bundle as Compute received it.
	given *render.Bundle
	// unlisted is the Namespace that addHomeNamespace has added, if any.
	unlisted object.Key
	// renamed is the release that the plan renames, or nil.
	renamed *record.Holder
	// others are the releases that objects are taken over from.
	others    map[object.Key]*record.Holder
	conflicts []Conflict
	drift     []Drift
	defaulted int
	// recorded is bundle with the skipped documents; pack encodes it once.
	recorded *render.Bundle
	pack     func() ([]byte, error)
	skipped  map[object.Key]bool
	// scaleTargets has, by namespace, the "Kind/name" of autoscaled workloads. The
	// value is false if the plan prunes the autoscaler.
	scaleTargets map[string]map[string]bool
	// finished are the Jobs that their TTL has removed, and expiring the others with a TTL.
	finished, expiring []object.Key
	// results are those of the expiring Jobs.
	results []api.JobResult
	// awaited is api.ReleaseSpec.Awaiting.
	awaited []object.Key
	origins record.Origins
	// dropsLeftovers says that an object which was left for later is gone.
	dropsLeftovers bool
	// provisioned are the workloads that the dry run wrote for instances.
	provisioned []object.Object
	// missingApprovals are those of the dry run.
	missingApprovals []api.MissingApproval
	// order is the result of planOrder.
	order     order.Result
	logins    []Login
	newLogins []NewLogins
	// listed caches listVisible.
	listed map[object.Key][]object.Object
	// stages is Plan.Stages.
	stages []Stage
	hookPlan
}

// item is one object on its way into a plan.
type item struct {
	ObjectPlan
	kind   api.Kind
	origin render.Origin
	doc    object.Object
	live   object.Object
	// fileMask hides the values that a plan file lacks, for comparisons with that file.
	fileMask secret.Mask
	// withDefaults is the document with today's defaults, if doc withholds them.
	withDefaults object.Object
	// previous is the document as applied before, if it was.
	previous   object.Object
	comparison comparison
	// result is what the object becomes; zero when deleted.
	result object.Object
	// immutable is the field that makes it a replacement.
	immutable string
	// rejection is why a replaced object cannot be updated.
	rejection diag.List
	// contents caches readContents.
	contents *contents
	// retainedFor is that of a pruned object's inventory entry.
	retainedFor int64
	// moved says that Options.Mover or a rename lets the release adopt the object.
	moved bool
	// hold is what the plan does to the old pods of a held Deployment.
	hold canaryplan.Hold
	// webhookFailure is what the server said of that webhook.
	webhookFailure webhook.Failure
	// isRecord marks a part of the release's history.
	isRecord bool
	// added are the hand-added fields to remove.
	added []fieldpath.Path
	// mark is the api.AnnotationRelease to apply, if the object needs one.
	mark string
	// retires says that a pruned workload serves until the release is ready.
	retires bool
	// recreation is set if an interrupted apply has deleted the workload but not its pods.
	recreation *api.Recreation
	// successor is the item that a deletion makes way for.
	successor *item
}

// keys are all objects that the plan is about.
func (p *planner) keys() []object.Key {
	var keys []object.Key
	for _, d := range p.bundle.Documents {
		keys = append(keys, d.Object.Key())
	}
	for _, i := range p.release.Spec.Inventory {
		keys = append(keys, record.ItemKey(i))
	}
	return keys
}

// base keeps a live object for the plan. tree is live without the server's fields.
func (p *planner) base(live object.Object, tree map[string]any) (*Base, error) {
	if secret.Is(live.Key()) {
		tree = p.sealer.Tree(tree)
	}
	o, err := object.FromTree(tree)
	if err != nil {
		return nil, err
	}
	return &Base{UID: live.Meta().UID, ResourceVersion: live.Meta().ResourceVersion, Object: o, mask: p.mask}, nil
}

// finish makes the plan of the items.
func (p *planner) finish(ctx context.Context) (*Plan, error) {
	plan := &Plan{
		Release: p.options.Release, Namespace: p.options.Namespace, Target: p.options.Target, Cluster: p.cluster,
		ClusterName: p.options.ClusterName, Server: p.options.Server, ServerSideApply: true,
		Digest: p.bundle.Digest, Source: p.options.Source, Rollback: p.options.Rollback,
		Revision: p.revision, Created: time.Now().UTC().Truncate(time.Second),
		Held: len(p.release.Spec.Inventory), Conflicts: p.conflicts, Drift: p.drift, Defaulted: p.defaulted,
		Stages: p.stages, Finished: p.finished, DeleteHooks: p.deleteHooks, pruned: map[object.Key]object.Object{},
		Interruptions: convertInterruptions(p.order), Logins: p.logins, NewLogins: p.newLogins,
		RevokesNow: p.options.RevokeNow, isDeletion: p.options.Forget, waiver: p.options.Waiver,
	}
	plan.protect(p.findUnprotected(), p.release.Object)
	if p.renamed != nil {
		plan.protect(p.findUnprotected(), p.renamed.Object)
	}
	if p.options.Forget {
		plan.resumeHint = "run " + plan.formatCommand("delete") + " to resume"
	}
	if err := p.planHookStops(ctx, plan); err != nil {
		return nil, err
	}
	if err := p.findCascades(ctx); err != nil {
		return nil, err
	}
	if err := p.planLiveConfigs(ctx); err != nil {
		return nil, err
	}
	plan.Objects = slices.Grow(plan.Objects, len(p.items))
	for _, it := range p.items {
		plan.Objects = append(plan.Objects, it.ObjectPlan)
		if it.Action == Delete && p.needsMark(it.Key) {
			plan.pruned[it.Key] = it.live
		}
	}
	if err := p.planRename(ctx, plan); err != nil {
		return nil, err
	}
	plan.Rollouts, plan.Capacity = p.rollouts()
	p.readers()
	p.warnOfEarlyRestarts()
	p.warnAboutPredecessors()
	err := p.warnAboutQuotas(ctx, plan.Rollouts)
	if err != nil {
		return nil, err
	}
	if err := p.checkNeeds(); err != nil {
		return nil, err
	}
	if err := p.backend.predictProblems(ctx, p); err != nil {
		return nil, err
	}
	if err := p.planProvisioned(ctx, plan); err != nil {
		return nil, err
	}
	if err := p.planInstances(ctx, plan); err != nil {
		return nil, err
	}
	if err := p.planUnusedClaims(ctx, plan); err != nil {
		return nil, err
	}
	if err := p.planAccess(ctx, plan); err != nil {
		return nil, err
	}
	plan.recordRisks()
	plan.MissingApprovals = p.planApprovals()
	if plan.Record, err = p.buildRecord(plan); err != nil {
		return nil, err
	}
	if err := p.recordNotes(plan); err != nil {
		return nil, err
	}
	for _, h := range p.others {
		rec, err := buildHandover(h, plan)
		if err != nil {
			return nil, err
		}
		plan.Others = append(plan.Others, *rec)
	}
	slices.SortFunc(plan.Others, func(a, b Record) int { return compareKeys(a.Object.Key(), b.Object.Key()) })
	plan.Warnings = p.warnings
	return plan, nil
}

// clusterID identifies a cluster as is usual: by the UID of its namespace
// kube-system. It is empty where one may not read that.
func clusterID(ctx context.Context, c api.Client) (string, error) {
	o, err := request.Get(ctx, c, api.Namespace.Key("", "kube-system"))
	if apierrors.IsForbidden(err) || err == nil && o.IsZero() {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return o.Meta().UID, nil
}
