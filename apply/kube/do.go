package kube

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
)

// phases sorts the operations of a transaction by when they are done.
type phases struct {
	// release writes the record of the release; -1 if there is none.
	release int
	// open and close create and delete the namespace of that record.
	open, close []int
	// history is written before objects, and cleanup is done after them.
	history, objects, cleanup []int
}

func (w *work) sortPhases() phases {
	p := phases{release: slices.IndexFunc(w.ops, func(op api.Operation) bool { return api.ReleaseKind.Is(op.Object) && op.Action != api.ActionDelete })}
	for i, op := range w.ops {
		k := op.Object.Key()
		home := p.release >= 0 && k == api.Namespace.Key("", w.ops[p.release].Object.Namespace())
		switch {
		case i == p.release:
		case home && op.Action == api.ActionCreate:
			p.open = append(p.open, i)
		case home && op.Action == api.ActionDelete:
			p.close = append(p.close, i)
		case !isRecord(k.Group, k.Kind) && !record.IsChunk(k):
			p.objects = append(p.objects, i)
		case op.Action == api.ActionDelete || api.ReleaseKind.Is(op.Object) || p.release < 0:
			p.cleanup = append(p.cleanup, i)
		default:
			p.history = append(p.history, i)
		}
	}
	return p
}

// do commits the operations. It claims the release and writes its history before
// it touches an object, so that a revision is never applied without its documents.
func (w *work) do(ctx context.Context) (*api.TransactionResult, error) {
	w.repaired = w.findRepairedServices(ctx)

	p := w.sortPhases()
	if p.release < 0 {
		if slices.ContainsFunc(p.objects, func(i int) bool { return needsRecord(w.ops[i]) }) {
			return nil, apierrors.NewBadRequest("a transaction that changes objects must record them in a release")
		}
		if _, err := w.objects(ctx, p.objects); err != nil {
			return nil, err
		}
		return w.result(), w.record(ctx, p.cleanup)
	}
	if _, err := w.objects(ctx, p.open); err != nil {
		return nil, err
	}
	claimCtx := ctx
	if len(p.open) > 0 { // the new namespace must get into the inventory
		claimCtx = context.WithoutCancel(ctx)
	}
	held, err := w.cluster.claim(claimCtx, w.ops[p.release], w.listRecreations())
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	held.renew(ctx, stop)
	done := 0
	if err = w.record(ctx, p.history); err == nil {
		done, err = w.objects(ctx, p.objects)
	}
	if err == nil {
		err = w.finish(context.WithoutCancel(ctx), held, p)
	} else {
		held.leave(w)
	}
	if err != nil {
		return nil, &api.PartialError{Done: done + len(p.open), Operations: len(p.open) + len(p.objects) + len(p.close), Applied: w.applied, Err: err}
	}
	return w.result(), nil
}

// needsRecord reports whether an operation must be part of a write of its release. A hook
// names its release itself.
func needsRecord(op api.Operation) bool {
	return op.Object.Meta().Annotations[api.AnnotationHookRun] == "" && !updatesCanary(op)
}

func updatesCanary(op api.Operation) bool {
	if op.Action != api.ActionApply || op.Planned.IsZero() || !api.Deployment.Is(op.Planned) {
		return false
	}

	meta := op.Planned.Meta()
	return meta.Annotations[api.AnnotationCanaryState] != "" || meta.Labels[api.LabelCanaryHeartbeat] != ""
}

// isUnlockedCanaryWrite reports whether the transaction is the heartbeat or the end of a
// canary. No claim on the release keeps it from undoing another apply's write.
func (w *work) isUnlockedCanaryWrite() bool { return len(w.ops) == 1 && updatesCanary(w.ops[0]) }

func (w *work) finish(ctx context.Context, held *claim, p phases) (err error) {
	if w.results[p.release], err = held.finish(w); err != nil {
		return err
	}
	if err = w.record(ctx, p.cleanup); err == nil {
		_, err = w.objects(ctx, p.close)
	}
	return err
}

// objects does what is about objects, and returns how many operations are done.
func (w *work) objects(ctx context.Context, all []int) (done int, err error) {
	var order [stages][]int
	for _, i := range all {
		if i == 0 || !w.replaces(i-1) {
			at := w.stage(i)
			order[at] = append(order[at], i)
		}
	}
	var mu sync.Mutex
	errs := make([]error, len(w.ops))
	for stage, list := range order {
		failed := each(len(list), func(n int) error {
			i := list[n]
			if ctx.Err() != nil {
				errs[i] = context.Cause(ctx)
				return errs[i]
			}
			// A request that is under way gets its answer: without, nobody would know.
			steps, err := w.step(context.WithoutCancel(ctx), i)
			mu.Lock()
			defer mu.Unlock()
			done += steps
			if err == nil {
				w.applied = append(w.applied, w.ops[i].Object.Key())
			}
			errs[i] = err
			return err
		})
		if failed == nil && stage == workStage-1 { // the server has had the stages since then to establish them
			failed = w.waitUntilServed(ctx, order[defineStage], errs)
		}
		if failed != nil {
			if ctx.Err() != nil {
				return done, context.Cause(ctx)
			}
			if err := w.refusal(errs); err != nil {
				return done, err
			}
			return done, failed
		}
	}
	return done, nil
}

// waitUntilServed waits until discovery lists the served versions of the CRDs
// that were written, and no others.
func (w *work) waitUntilServed(ctx context.Context, list []int, errs []error) error {
	pending := slices.Clone(list)
	for begin := time.Now(); len(pending) > 0; {
		if d, err := w.cluster.DiscoverGroups(ctx); err == nil {
			pending = slices.DeleteFunc(pending, func(i int) bool { return isServed(w.ops[i].Object, d) })
		}
		if len(pending) == 0 {
			break
		}

		waited := time.Since(begin)
		if waited > patience || !sleep.For(ctx, min(50*time.Millisecond+waited/2, time.Second)) {
			i := pending[0]
			why := "it is missing from API discovery"
			if o, err := w.cluster.Client.Get(ctx, w.ops[i].Object.Key()); err == nil {
				why = cmp.Or(converge.Of(o, converge.View{}).Message, why)
			}
			errs[i] = apierrors.NewTimeoutError(fmt.Sprintf("%s is not served: %s", w.ops[i].Object.Key(), why), 0)
			return errs[i]
		}
	}
	return nil
}

func isServed(o object.Object, d *client.Discovery) bool {
	crd, err := api.Decode[api.CustomResourceDefinition](o)
	if err != nil {
		return false
	}
	wanted, found := sets.New[string](), sets.New[string]()
	for _, v := range crd.Spec.Versions {
		if v.Served {
			wanted.Insert(v.Name)
		}
	}
	for _, k := range d.Kinds {
		if k.Group == crd.Spec.Group && k.Resource == crd.Spec.Names.Plural {
			found.Insert(k.Version)
		}
	}
	return wanted.Equal(found)
}

func revisionOf(o object.Object) uint64 {
	n, _ := strconv.ParseUint(o.Meta().ResourceVersion, 10, 64)
	return n
}
