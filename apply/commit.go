package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// CommitOptions configure [Apply]. The zero value uses the defaults.
type CommitOptions struct {
	// Bundle is the bundle that the plan was computed from. It is required for a
	// decoded plan that contains Secrets. If set, it must match the plan.
	Bundle *render.Bundle
	// Server is the cluster's URL. If the cluster's identity is unknown, Server is
	// compared with [Plan.Server] instead, provided that both are set.
	Server string
	// Accept lists the names of the plan's risks that have the user's consent. See [Risk].
	Accept []string
	// Command, if set, is the command line that a refusal of risks tells the user to repeat.
	Command string
	// KeepRevisions is the number of revisions to keep in the history. Zero means 10.
	KeepRevisions int
	// Patience is how long to keep trying to learn the outcome of a commit whose
	// response was lost. Zero means 30 seconds.
	Patience time.Duration
	// Hooks configures how hooks run. Nil means the defaults.
	Hooks *HookOptions
}

// Result describes a committed plan.
type Result struct {
	// Revision is the cluster's revision after the commit.
	Revision uint64
	// Release is the release's revision number, or zero if no record was written.
	Release int64
	// Objects holds the created and changed objects, as committed.
	Objects []object.Object
}

// Apply commits p, including its deferred deletions. On a Writ cluster, a plan without
// stages is one transaction. To wait for readiness and prune afterwards, use a [Run].
//
// Apply returns a [*StaleError] if the plan's objects have changed since it was
// computed, and a [diag.List] if the plan has conflicts, has a [Risk] without consent or was
// computed for another cluster or bundle.
//
// A plan with hooks, waves or canaries is applied stage by stage; see [HookError],
// [WaveError] and [CanaryError]. If a failure follows the commit, Apply returns both
// the Result and the error.
func Apply(ctx context.Context, c api.Client, p *Plan, o CommitOptions) (*Result, error) {
	_, phase := p.findHookPhases()
	hooks, post := cmp.Or(o.Hooks, &HookOptions{}), p.ListHooks(phase)
	r := NewRun(c, p, RunOptions{CommitOptions: o, Timeout: hooks.Timeout, Progress: hooks.Progress})
	r.pruneAtOnce = phase != PhasePostDelete // delete hooks need what is deferred
	if err := r.ExecuteThrough(ctx, PhaseApply); err != nil || len(post) == 0 && r.pruneAtOnce {
		return r.Result, err
	}
	if err := r.ExecuteThrough(ctx, PhaseWait); err != nil && len(post) == 0 {
		return r.Result, err
	} else if err != nil {
		return r.Result, &HookError{Phase: phase, Key: post[0].Key, Err: fmt.Errorf("not started, because the release is not ready: %w", err)}
	}
	return r.Result, r.Execute(ctx)
}

// validate rejects a plan that is not for this bundle and cluster, or lacks consent.
func (p *Plan) validate(ctx context.Context, c api.Client, o CommitOptions) error {
	if b := o.Bundle; b != nil && b.Digest != p.Digest {
		return diag.List{{Code: "STALE", Message: fmt.Sprintf("the plan is for bundle %s, but the bundle is %s", p.Digest, b.Digest), Hint: "plan again"}}
	}
	if b := o.Bundle; b != nil && p.fromFile && !p.sameSecrets(b) {
		return diag.List{{Code: "STALE", Message: "the Secret values differ from those that the plan was made with", Hint: "plan again"}}
	}
	if err := p.refused(); err != nil {
		return err
	}
	if err := p.checkConsent(o); err != nil {
		return err
	}
	return p.checkCluster(ctx, c, o.Server)
}

// commitPlan commits the objects and the record of a plan.
func commitPlan(ctx context.Context, c api.Client, p *Plan, o CommitOptions, transaction string) (*Result, error) {
	var cm *commit
	var last error
	for range attempts {
		var err error
		if cm, err = prepare(ctx, c, p, o, transaction); err != nil {
			return nil, err
		}
		if len(cm.tx.ops) == 0 {
			return &Result{Revision: p.Revision}, nil
		}
		if err := cm.verify(ctx); err != nil {
			return nil, err
		}
		if err := cm.dryRunDeferredChecks(ctx); err != nil {
			return nil, err
		}
		if err := cm.checkBystanders(ctx); err != nil {
			return nil, err
		}
		result, conflict, err := p.Target.backend().send(ctx, cm)
		if !conflict {
			return result, err
		}
		last = err // the next attempt finds out what has changed
	}
	return nil, refusal(last, cm.tx.items)
}

// readResponse interprets the response to a commit, for backend.send.
func (cm *commit) readResponse(res *api.TransactionResult, err error) (result *Result, conflict bool, _ error) {
	var partial *api.PartialError
	switch {
	case err == nil:
		result, err = cm.done(res)
		return result, false, err
	case errors.As(err, &partial):
		return nil, false, cm.explainPartial(partial)
	case request.IsWriteConflict(err):
		return nil, true, err
	}
	return nil, false, refusal(err, cm.tx.items)
}

// prepare reads the cluster and makes the operations. What has moved is read
// twice: a commit between the reads would show in one part only, and then it
// could not be told whose it was.
func prepare(ctx context.Context, c api.Client, p *Plan, o CommitOptions, transaction string) (cm *commit, err error) {
	kinds := newKinds(c, p.documents)
	if o.Bundle != nil {
		if o.Bundle, err = kinds.place(ctx, o.Bundle, p.Namespace, p.Target); err != nil {
			return nil, err
		}
	}
	for range 2 {
		cm = &commit{client: c, kinds: kinds, live: newReader(c, kinds), plan: p, options: o, transaction: transaction}
		var stale *StaleError
		if err = cm.prepare(ctx); !errors.As(err, &stale) {
			break
		}
	}
	return cm, err
}

// checkCluster refuses a plan that was made for another cluster. The identity
// decides where it is known, because one cluster can have several URLs.
func (p *Plan) checkCluster(ctx context.Context, c api.Client, server string) error {
	id, err := clusterID(ctx, c)
	if err != nil {
		return err
	}
	planned, actual := p.Cluster, id
	if planned == "" || actual == "" {
		planned, actual = p.Server, server
	}
	if planned == "" || actual == "" || planned == actual {
		return nil
	}
	return diag.List{{Code: "FOREIGN", Message: fmt.Sprintf("the plan was made for another cluster: for %s, and this is %s", planned, actual), Hint: "choose the cluster with --kubeconfig or --context, or plan again"}}
}

// commit is one attempt to commit a plan.
type commit struct {
	client      api.Client
	kinds       *kinds
	live        *reader
	plan        *Plan
	options     CommitOptions
	transaction string
	release     *record.Release
	// fileMask hides the values that a plan file lacks. It is zero for other plans.
	fileMask secret.Mask
	tx       transaction
	// recorded caches the documents of the plan's record.
	recorded []object.Object
	moved    []Moved
	proof    []*item
	// resent are the ReleaseRevisions of the repetitions after a lost response.
	resent []object.Object
}

// prepare compares the cluster with the plan and makes the operations.
func (cm *commit) prepare(ctx context.Context) error {
	var err error
	if cm.release, err = readRelease(ctx, cm.client, Options{Release: cm.plan.Release, Namespace: cm.plan.Namespace, Target: cm.plan.Target}); err != nil {
		return err
	}
	var keys []object.Key
	for _, o := range cm.plan.Objects {
		keys = append(keys, o.Key)
	}
	if err := cm.release.ReadClaims(ctx, cm.client, keys); err != nil {
		return err
	}
	if err := cm.live.expect(ctx, keys); err != nil {
		return err
	}
	if cm.plan.fromFile {
		if cm.fileMask, err = readMask(ctx, cm.live, keys, cm.options.Bundle); err != nil {
			return err
		}
	}

	docs := map[object.Key]render.Document{}
	if cm.options.Bundle != nil {
		for _, d := range cm.options.Bundle.Documents {
			docs[d.Object.Key()] = d
		}
	}
	for _, o := range cm.plan.Objects {
		if err := cm.object(ctx, o, docs[o.Key]); err != nil {
			return err
		}
	}
	if err := cm.records(ctx); err != nil {
		return err
	}
	if len(cm.moved) > 0 {
		return &StaleError{Moved: cm.moved}
	}
	cm.tx.deleteNamespaceLast(cm.plan.Namespace)
	return checkStorageUnused(ctx, cm.client, cm.proof)
}

// checkBystanders refuses to delete a namespace or a definition with which something would
// go that was not there when the plan was made. No precondition can say that, so
// this comes right before the transaction; what is created between the two is lost,
// with Kubernetes until the last of its stages, which deletes.
func (cm *commit) checkBystanders(ctx context.Context) error {
	p := &planner{client: cm.client, kinds: cm.kinds, items: cm.proof, options: Options{Release: cm.plan.Release, Namespace: cm.plan.Namespace}}
	foreign, err := p.findBystanders(ctx)
	if err != nil || len(foreign) == 0 {
		return err
	}
	stale := &StaleError{}
	for _, it := range cm.proof {
		if objects := foreign[it]; len(objects) > 0 {
			stale.Moved = append(stale.Moved, Moved{Key: it.Key, What: "would take " + display.ListSome(objects) + " with it, created"})
		}
	}
	return stale
}

// object checks one object and adds its operations, with the live object's
// present version as precondition: a moved version is fine as long as nothing
// but the status moved.
func (cm *commit) object(ctx context.Context, o ObjectPlan, doc render.Document) error {
	kind, ok, err := cm.kinds.of(ctx, o.Key)
	if err != nil {
		return err
	}
	if !ok {
		return fmt.Errorf("read plan: the kind of %s is not served", o.Key)
	}
	if err := o.check(); err != nil {
		return err
	}
	live, err := cm.live.get(ctx, o.Key)
	if err != nil {
		return err
	}
	switch {
	case o.Base == nil && live.IsZero(), o.Action == Keep && o.Finalizing:
	case o.Base == nil:
		cm.moved = append(cm.moved, Moved{Key: o.Key, What: "was created", By: cm.author(live, "")})
		return nil
	case live.IsZero():
		cm.moved = append(cm.moved, Moved{Key: o.Key, What: "was deleted"})
		return nil
	case live.Meta().UID != o.Base.UID:
		cm.moved = append(cm.moved, Moved{Key: o.Key, What: "was deleted and recreated", By: cm.author(live, "")})
		return nil
	default:
		if drifted, err := cm.drift(kind, &o, live); drifted || err != nil {
			return err
		}
	}
	if marker := protect.FindKeepMarker(live); marker != "" && o.Action == Delete { // a plan file could misstate that
		return diag.List{{Code: "DELETES", Object: o.Key.String(), Message: "is marked " + marker + ", but the plan deletes it; nothing was applied", Hint: "plan again"}}
	}
	it := &item{ObjectPlan: o, kind: kind, live: live, origin: doc.Origin, fileMask: cm.fileMask}
	it.Changes = slices.Clone(o.Changes)
	for i, c := range it.Changes { // the file may hide fewer values than are known now
		it.Changes[i].Change = maskChange(cm.fileMask, c.Change)
	}
	if err := cm.restoreDocument(ctx, it, doc.Object); err != nil {
		return err
	}
	if err := it.copyIgnoredValues(); err != nil {
		return err
	}
	cm.proof = append(cm.proof, it)
	cm.tx.addItem(it)
	return nil
}

// drift records what differs between the live object and the one planned
// against.
func (cm *commit) drift(kind api.Kind, o *ObjectPlan, live object.Object) (bool, error) {
	if cm.plan.fromFile {
		o.Base.mask = cm.fileMask
	}
	if live.Meta().ResourceVersion == o.Base.ResourceVersion || o.Action == Delete && o.LeftBy != "" {
		return false, cm.unmaskBase(kind, o.Base, live)
	}
	by := func(path string) string { return cm.author(live, path) }
	if secret.Is(o.Key) {
		cm.moved = append(cm.moved, Moved{Key: o.Key, What: "was changed", By: by("")})
		return true, nil
	}
	if live.Meta().DeletionTimestamp != "" {
		cm.moved = append(cm.moved, Moved{Key: o.Key, What: "was marked for deletion"})
		return true, nil
	}
	base := dropRestart(dropBookkeeping(own(kind, cm.fileMask.Object(o.Base.Object).Tree())))
	now := dropRestart(dropBookkeeping(own(kind, cm.fileMask.Object(live).Tree())))
	changes := slices.DeleteFunc(diff.Compare(kind, base, now), func(c diff.Change) bool { return o.ignores(c.Path) })
	if len(changes) > 0 {
		cm.moved = append(cm.moved, Moved{Key: o.Key, What: "was changed", Deltas: deltas(kind, o, changes, by)})
		return true, nil
	}

	err := cm.unmaskBase(kind, o.Base, live)
	o.Base = new(*o.Base)
	o.Base.ResourceVersion = live.Meta().ResourceVersion
	return false, err
}

// dropRestart removes the annotation by which the server restarts a workload for new variables,
// since an earlier stage of the same apply can cause that.
func dropRestart(tree map[string]any) map[string]any {
	path := []string{"spec", "template", "metadata", "annotations"}
	unstructured.RemoveNestedField(tree, append(path, api.AnnotationRestarted)...)
	if rest, _, _ := unstructured.NestedStringMap(tree, path...); len(rest) == 0 {
		unstructured.RemoveNestedField(tree, path...)
	}
	return tree
}

// dropBookkeeping removes the annotations that the Deployment controller keeps
// on an object.
func dropBookkeeping(tree map[string]any) map[string]any {
	meta, _ := tree["metadata"].(map[string]any)
	annotations, _ := meta["annotations"].(map[string]any)
	maps.DeleteFunc(annotations, func(name string, _ any) bool { return strings.HasPrefix(name, "deployment.kubernetes.io/") })
	return tree
}

// done takes the result of a committed transaction.
func (cm *commit) done(res *api.TransactionResult) (*Result, error) {
	if len(res.Objects) != len(cm.tx.items) {
		return nil, fmt.Errorf("apply: committed at revision %d, but the server answered %d operations with %d objects", res.Revision, len(cm.tx.items), len(res.Objects))
	}
	out := &Result{Revision: res.Revision}
	for i, o := range res.Objects {
		switch it := cm.tx.items[i]; {
		case it.kind.GVK() == api.ReleaseKind.GVK() && o.Name() == cm.plan.Release && o.Namespace() == cm.plan.Namespace:
			r, err := api.Decode[api.Release](o)
			if err != nil {
				return nil, err
			}
			out.Release = r.Spec.Revision
		case it.isRecord, it.Action == Unchanged:
		case it.Action != Delete && !isDeletion(cm.tx.items, i):
			out.Objects = append(out.Objects, o)
		}
	}
	return out, nil
}

func isRecord(k api.Kind) bool {
	return k.GVK() == api.ReleaseKind.GVK() || k.GVK() == api.RevisionKind.GVK()
}

func timestamp() metav1.Time { return metav1.NewTime(time.Now().UTC().Truncate(time.Second)) }

// explainPartial returns the error of a commit that was applied in part.
func (cm *commit) explainPartial(e *api.PartialError) error {
	list := diag.From(refusal(e.Err, cm.tx.items))
	return append(list, diag.Diagnostic{
		Code: "PARTIAL", Message: fmt.Sprintf("%d of %d operations were applied and are not rolled back", e.Done, e.Operations),
		Hint: cm.plan.formatResumeHint(),
	})
}
