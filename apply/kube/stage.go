package kube

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/structural"
	"github.com/writ-dev/writ/internal/sleep"
)

// work is one transaction, rehearsed or done.
type work struct {
	cluster *Cluster
	ops     []api.Operation
	results []object.Object
	// applied are the objects that are written so far.
	applied []object.Key
	// deleted and created are the objects that the operations delete and create.
	deleted, created map[object.Key]bool
	// definitions are the CRDs that they write, by the kind defined.
	definitions map[schema.GroupKind]crdChange
	// repaired is the result of findRepairedServices.
	repaired map[object.Key]bool

	mu    sync.Mutex // guards kinds
	kinds []api.Kind
}

func newWork(c *Cluster, ops []api.Operation) *work {
	w := &work{
		cluster: c, ops: ops, results: make([]object.Object, len(ops)),
		deleted: map[object.Key]bool{}, created: map[object.Key]bool{}, definitions: map[schema.GroupKind]crdChange{},
	}
	for _, op := range ops {
		k := op.Object.Key()
		switch op.Action {
		case api.ActionDelete:
			w.deleted[k] = true
			continue
		case api.ActionCreate:
			w.created[k] = true
		}
		if !api.Definition.Is(op.Object) {
			continue
		}
		if d, err := api.Decode[api.CustomResourceDefinition](op.Object); err == nil {
			parse := sync.OnceValues(func() (*structural.Definition, []api.Problem) { return structural.ParseDefinition(op.Object.Tree()) })
			w.definitions[schema.GroupKind{Group: d.Spec.Group, Kind: d.Spec.Names.Kind}] = crdChange{k, d, parse}
		}
	}
	return w
}

func (w *work) createsNamespace(name string) bool { return w.created[api.Namespace.Key("", name)] }

// The stages in which a transaction is done.
const (
	// A webhook that is down is changed or removed before the objects that it checks.
	unblockStage = iota
	defineStage
	namespaceStage
	classStage
	// Objects that are in the way of others go before those.
	clearStage
	baseStage
	workStage
	gateStage
	// Objects that a webhook checks go after its workload, if the transaction writes both.
	checkedStage
	deleteStage
	// Namespaces and CRDs go after their contents.
	containerStage
	stages
)

// base are the kinds that workloads need to start.
var base = []string{
	"ClusterRoleBinding", "ConfigMap", "IngressClass", "LimitRange", "NetworkPolicy", "PersistentVolume", "PersistentVolumeClaim",
	"PriorityClass", "ResourceQuota", "RoleBinding", "RuntimeClass", "Secret", "Service", "ServiceAccount",
}

// stage is when operation i has its turn. Both halves of a replacement are done
// at the time of its creation.
func (w *work) stage(i int) int {
	o := w.ops[i].Object
	group := o.Group()
	switch {
	case w.unblocksWrites(i):
		return unblockStage
	case w.repaired[w.ops[i].CheckedBy] && (w.ops[i].Action != api.ActionDelete || w.replaces(i)):
		return checkedStage
	case w.deletesFirst(i):
		return clearStage
	case w.ops[i].Action == api.ActionDelete && !w.replaces(i):
		if api.Definition.Is(o) || api.Namespace.Is(o) {
			return containerStage
		}
		return deleteStage
	case api.Definition.Is(o):
		return defineStage
	case group == "" && o.Kind() == api.Namespace.Kind:
		return namespaceStage
	case api.Role.Is(o) || api.ClusterRole.Is(o):
		return classStage // only a cluster administrator may bind a role that does not exist
	case api.StorageClass.Is(o):
		return classStage // a claim gets the default class when it is created
	case group == "admissionregistration.k8s.io" || group == "apiregistration.k8s.io":
		return gateStage // it may refuse everything until its workload runs
	case slices.Contains(base, o.Kind()) && (group == "" || strings.HasSuffix(group, ".k8s.io")):
		return baseStage
	}
	return workStage
}

// replaces says that operation i is a deletion, and that the next creates the
// same object again.
func (w *work) replaces(i int) bool {
	return w.ops[i].Action == api.ActionDelete && i+1 < len(w.ops) && w.ops[i+1].Action == api.ActionCreate && w.ops[i+1].Object.Key() == w.ops[i].Object.Key()
}

// deletesFirst reports whether operation i is a deletion that the plan has put right
// before the write of another object of the same kind.
func (w *work) deletesFirst(i int) bool {
	o := w.ops[i].Object
	if w.ops[i].Action != api.ActionDelete || w.replaces(i) || w.ops[i].Planned.IsZero() {
		return false
	}
	for j := i + 1; j < len(w.ops) && w.ops[j].Object.Kind() == o.Kind() && w.ops[j].Object.Group() == o.Group(); j++ {
		if w.ops[j].Action != api.ActionDelete {
			return !record.IsChunk(w.ops[j].Object.Key())
		}
	}
	return false
}

// concurrency is how many requests are on their way at once.
const concurrency = 16

// each calls do for 0 to n-1, several at a time, and stops starting new ones
// after a failure. The error joins those that there were.
func each(n int, do func(i int) error) error {
	var (
		group sync.WaitGroup
		mu    sync.Mutex
		next  int
		errs  []error
	)
	take := func() (int, bool) {
		mu.Lock()
		defer mu.Unlock()
		next++
		return next - 1, next <= n && len(errs) == 0
	}
	for range min(n, concurrency) {
		group.Go(func() {
			for i, ok := take(); ok; i, ok = take() {
				if err := do(i); err != nil {
					mu.Lock()
					errs = append(errs, err)
					mu.Unlock()
				}
			}
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

// absent says that there is no such object, or no such kind.
func absent(err error) bool {
	return apierrors.IsNotFound(err) || unserved(err)
}

// unserved is how a client says that a kind is not served.
func unserved(err error) bool {
	return apierrors.IsBadRequest(err) && strings.HasSuffix(err.Error(), " is not served")
}

// temporary says that the same request may well succeed soon: the server is busy
// or away, or a webhook that it asks is not up yet.
func temporary(err error) bool {
	return apierrors.IsServiceUnavailable(err) || apierrors.IsTooManyRequests(err) || apierrors.IsServerTimeout(err) || apierrors.IsTimeout(err) ||
		apierrors.IsInternalError(err) && strings.Contains(err.Error(), "failed calling webhook")
}

// retry repeats a request while its failure is temporary, within limits. again
// says that it is not the first time: the one before may have been heard.
func retry(ctx context.Context, do func(ctx context.Context, again bool) error) error {
	deadline := time.Now().Add(patience)
	pause := sleep.NewBackoff(100*time.Millisecond, 2*time.Second)
	for attempt := 0; ; attempt++ {
		err := do(ctx, attempt > 0)
		if err == nil || !temporary(err) || time.Now().After(deadline) || !pause.Wait(ctx) {
			return err
		}
	}
}
