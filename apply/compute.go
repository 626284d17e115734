package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Options say for which release a bundle is planned.
type Options struct {
	// Release is the release's name, required.
	Release string
	// Target is what kind of cluster it is.
	Target Target
	// ClusterName names the cluster for the plan's reader, and Server is its URL.
	ClusterName, Server string
	// Namespace is where the Release object lives; empty means "default".
	Namespace string
	// By names who applies, and Source where the documents come from, for the
	// record.
	By, Source string
	// Rollback is the revision that the bundle was, when it is brought back.
	Rollback int64
	// Restores is that revision as it was read. If it is zero, Compute reads it again.
	Restores Revision
	// Undoes is the plan whose failure causes the rollback, if any.
	Undoes *Plan
	// TrustHistory lets a rollback or a delete hook do what the writer of its revision is
	// not known to have had the right to.
	TrustHistory bool
	// Adopt takes over objects that exist already, be they nobody's or another
	// release's. Without it they are refused. It also takes their fields from
	// kubectl and Helm.
	Adopt bool
	// ForceFields are paths of fields to set although another program has set
	// them otherwise; "all" is every field. Without it they are conflicts.
	ForceFields []string
	// AllowReplace is as Consent.Replace. The plan carries this consent.
	AllowReplace []string
	// KeepRevisions is as in CommitOptions.
	KeepRevisions int
	// Orphan lets go of what the bundle no longer has instead of deleting it.
	Orphan bool
	// Forget says that the release's record goes too. The plan then has the delete
	// hooks of the last revision, unless SkipHooks or Orphan is set.
	Forget    bool
	SkipHooks bool
	// SkipCanaries replaces the pods of a Deployment without its canary.
	SkipCanaries bool
	// Defaulted lists every default among the drift, instead of counting them.
	Defaulted bool
	// IgnoreFields adds to the documents' api.AnnotationIgnoreFields.
	IgnoreFields []IgnoreRule
	// RevertAdditions removes the fields that were added to the release's objects
	// with kubectl or another interactive tool. Without it they are only listed
	// as drift.
	RevertAdditions bool
	// Mover, if set, lets objects move between releases without Adopt.
	Mover Mover
	// Observe says that the cluster is known to run in observe mode by default.
	Observe bool
	// Poll says that the plan is for RunOptions.Poll. Such an apply stops between its stages
	// as a matter of course, so the plan does not warn that it resumes one.
	Poll bool

	// keep and orphan are objects that the bundle lacks and that are not deleted.
	// Those in keep stay in the release.
	keep, orphan []object.Key
}

// Mover knows the documents that other releases are about to get, so that an object
// which moves between two releases is neither deleted nor refused.
type Mover interface {
	// FindSuccessor describes who is going to take over an object that has left the
	// documents. With "", the object is pruned.
	FindSuccessor(ctx context.Context, live object.Object) (string, error)
	// MayTakeOver reports whether the plan may adopt an object from the release that
	// holds it, which is nil if none is known. inDocuments says whether that release's
	// current revision has the object.
	MayTakeOver(ctx context.Context, k object.Key, holder *api.Release, inDocuments bool) (bool, error)
}

// Compute plans the application of b. It writes nothing: what the server would
// make of the changes, and whether it would take them, is learnt by a dry run.
// Refusals are a diag.List with source positions.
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
		if plan, err = compute(ctx, c, b, o); err == nil {
			plan.bundle = b
		}
		if !errors.Is(err, errMoved) {
			return plan, err
		}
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
	p := newPlanner(c, kinds, b, o)
	p.release, p.given, p.warnings, p.alertOrigins = r, given, r.warnings, listAlertOrigins(b)
	if p.cluster, err = clusterID(ctx, c); err != nil {
		return nil, err
	}
	if err := p.backend.compileBundle(ctx, p); err != nil {
		return nil, err
	}
	p.recorded = p.bundle
	p.pack = sync.OnceValues(func() ([]byte, error) { return pack(p.recorded) })
	if err := p.separateHooks(); err != nil {
		return nil, err
	}
	var reads errgroup.Group
	reads.Go(func() error { return r.loadPrevious(ctx, c) })
	liveErr := p.live.expect(ctx, p.keys())
	if err := cmp.Or(reads.Wait(), liveErr); err != nil {
		return nil, err
	}
	p.warnIfIncomplete()
	if r.damage != nil {
		p.warnings = append(p.warnings, fmt.Sprintf("revision %d cannot be rolled back to: %v", r.spec.Revision, r.damage))
	}
	if o.Rollback > 0 {
		p.skipLostSecrets()
	}
	if o.Forget {
		if err := p.loadDeleteHooks(ctx); err != nil {
			return nil, err
		}
	}
	p.deleteHooks = p.listChangedDeleteHooks()
	p.skipFinishedJobs()
	if err := p.planDocuments(ctx); err != nil {
		return nil, err
	}
	if err := p.prune(ctx); err != nil {
		return nil, err
	}
	p.backend.orderItems(p.items)
	if err := p.dryRun(ctx); err != nil {
		return nil, err
	}
	if err := p.planStages(ctx); err != nil {
		return nil, err
	}
	if err := p.planWaves(ctx); err != nil {
		return nil, err
	}
	if err := p.planCanaries(ctx); err != nil {
		return nil, err
	}
	if err := p.verifyRollback(ctx); err != nil {
		return nil, err
	}
	return p.finish(ctx)
}

// ListKeys returns the objects that applying b would give a release, including
// those that are generated for the target.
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
		others: map[object.Key]*handover{}, skipped: map[object.Key]bool{}, scaleTargets: map[string]map[string]bool{},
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
	release  *release
	sealer   secret.Sealer
	items    []*item
	warnings []string
	revision uint64
	cluster  string
	// given is the bundle as Compute received it.
	given *render.Bundle
	// others are the releases that objects are taken over from.
	others    map[object.Key]*handover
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
	// awaited is api.ReleaseSpec.Awaiting.
	awaited []object.Key
	// alertOrigins is api.ReleaseSpec.AlertOrigins.
	alertOrigins map[string]string
	// dropsLeftovers says that an object which was left for later is gone.
	dropsLeftovers bool
	// provisioned are the workloads that the dry run wrote for instances.
	provisioned []object.Object
	hookPlan
}

// item is one object on its way into a plan.
type item struct {
	ObjectPlan
	kind   api.Kind
	origin render.Origin
	doc    object.Object
	live   object.Object
	// previous is the document as applied before, if it was.
	previous   object.Object
	comparison comparison
	// result is what the object becomes; zero when deleted.
	result object.Object
	// rejection is why a replaced object cannot be updated.
	rejection diag.List
	// contents caches readContents.
	contents *contents
	// retainedFor is that of a pruned object's inventory entry.
	retainedFor int64
	// moved says that Options.Mover lets the release adopt the object.
	moved bool
	// endsCanary says that a held Deployment returns to the template of its old pods.
	endsCanary bool
	// isRecord marks a part of the release's history.
	isRecord bool
	// added are the hand-added fields to remove.
	added []fieldpath.Path
	// mark is the api.AnnotationRelease to apply, if the object needs one.
	mark string
}

// keys are all objects that the plan is about.
func (p *planner) keys() []object.Key {
	var keys []object.Key
	for _, d := range p.bundle.Documents {
		keys = append(keys, d.Object.Key())
	}
	for _, i := range p.release.spec.Inventory {
		keys = append(keys, itemKey(i))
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
	return &Base{UID: live.Meta().UID, ResourceVersion: live.Meta().ResourceVersion, Object: o}, nil
}

// finish makes the plan of the items.
func (p *planner) finish(ctx context.Context) (*Plan, error) {
	plan := &Plan{
		Release: p.options.Release, Namespace: p.options.Namespace, Target: p.options.Target, Cluster: p.cluster,
		ClusterName: p.options.ClusterName, Server: p.options.Server, ServerSideApply: true,
		Digest: p.bundle.Digest, Source: p.options.Source, Rollback: p.options.Rollback,
		Revision: p.revision, Created: time.Now().UTC().Truncate(time.Second),
		Held: len(p.release.spec.Inventory), Conflicts: p.conflicts, Drift: p.drift, Defaulted: p.defaulted,
		Stages: p.stages, Finished: p.finished, DeleteHooks: p.deleteHooks, pruned: map[object.Key]object.Object{},
	}
	if p.options.Forget {
		plan.resumeHint = fmt.Sprintf("run 'writ delete %s -n %s' to resume", plan.Release, plan.Namespace)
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
	plan.Rollouts, plan.Capacity = p.rollouts()
	p.readers()
	p.warnAboutPredecessors()
	err := p.room(ctx, plan.Rollouts)
	if err != nil {
		return nil, err
	}
	if err := p.backend.predictProblems(ctx, p); err != nil {
		return nil, err
	}
	if err := p.planProvisioned(ctx, plan); err != nil {
		return nil, err
	}
	if plan.Opened, plan.Closed, err = p.backend.compareAccess(ctx, p); err != nil {
		return nil, err
	}
	if plan.Record, err = p.buildRecord(plan); err != nil {
		return nil, err
	}
	for _, h := range p.others {
		rec, err := h.without(plan)
		if err != nil {
			return nil, err
		}
		plan.Others = append(plan.Others, *rec)
	}
	slices.SortFunc(plan.Others, func(a, b Record) int { return compareKeys(a.Object.Key(), b.Object.Key()) })
	plan.Warnings, plan.Closures = p.warnings, p.listClosures()
	return plan, plan.checkSelectors(p.options.AllowReplace)
}

// clusterID identifies a cluster as is usual: by the UID of its namespace
// kube-system. It is empty where one may not read that.
func clusterID(ctx context.Context, c api.Client) (string, error) {
	o, err := get(ctx, c, api.Namespace.Key("", "kube-system"))
	if apierrors.IsForbidden(err) || err == nil && o.IsZero() {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return o.Meta().UID, nil
}
