// Package kube adapts a Kubernetes API server for [github.com/writ-dev/writ/apply], so
// that the same bundles, plans and releases work on Kubernetes and on a Writ cluster.
//
// Call [Connect], and pass the resulting [Cluster] to apply.Compute, with
// Options.Target set to apply.Kube, and then to apply.Apply.
//
// Kubernetes has no transactions. A Cluster validates a transaction with server-side
// dry runs, and commits it with server-side apply in stages: CRDs, namespaces, the
// objects that workloads need, workloads, and finally deletions.
//
// # Invariants
//
//   - A commit stops at the first rejected operation, and does not undo the completed
//     ones.
//   - A release's record lists its objects before they are created, so the next apply
//     resumes an interrupted one without leaking objects or deleting the wrong ones.
//   - Release records are stored as ConfigMaps, and contain no Secret values.
package kube

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

// Cluster implements [api.Client] for a Kubernetes cluster. It presents the ConfigMaps
// that store release records as Release and ReleaseRevision objects, which can be read
// with [Cluster.Get] and [Cluster.List] but written only with [Cluster.Transact].
type Cluster struct {
	// Client is the underlying API client. It must not be nil.
	*client.Client
}

var _ api.Client = (*Cluster)(nil)

// Connect returns a Cluster for the context called name in the kubeconfig file at path.
// An empty path selects the files in $WRIT_KUBECONFIG, or else those in $KUBECONFIG, or
// else ~/.kube/config. An empty name selects the current context. Connect sends no
// request.
func Connect(path, name string) (*Cluster, error) {
	c, err := client.Connect(client.ConnectOptions{Kubeconfig: path, Context: name})
	if err != nil {
		return nil, err
	}
	return &Cluster{c.Client}, nil
}

// Get returns the object with key k. A Release or ReleaseRevision is decoded from its
// ConfigMap.
func (c *Cluster) Get(ctx context.Context, k object.Key) (object.Object, error) {
	if !isRecord(k.Group, k.Kind) {
		return c.Client.Get(ctx, k)
	}
	o, err := c.Client.Get(ctx, configMapOf(k))
	if err != nil {
		return o, err
	}
	return c.record(ctx, o)
}

// List returns the objects of kind k. Releases and ReleaseRevisions are decoded from
// their ConfigMaps, ignoring o.LabelSelector. Sources and Observations are custom
// resources; the list is empty for all of Writ's other kinds.
func (c *Cluster) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	if k.Group != api.Group || k.Kind == api.SourceKind.Kind || k.Kind == api.ObservationKind.Kind {
		return c.Client.List(ctx, k, o)
	}
	if !isRecord(k.Group, k.Kind) {
		return &api.List{}, nil
	}
	o.LabelSelector = labelManager + "=" + api.ManagerApply + "," + labelRecord + "=" + labelOf(k.Kind)
	list, err := c.Client.List(ctx, api.ConfigMap, o)
	if err != nil {
		return nil, err
	}
	for i, item := range list.Items {
		// Anyone with a namespace can write a record, so one release must not hide the others.
		if list.Items[i], err = decodeRecord(item); err != nil && k.Kind == api.ReleaseKind.Kind {
			list.Items[i], err = describeDamage(item, err)
		}
		if err != nil {
			return nil, err
		}
	}
	if k.Kind == api.RevisionKind.Kind && len(list.Items) > 0 {
		err = c.dropUnfinished(ctx, list, o.Namespace)
	}
	return list, err
}

// dropUnfinished removes the revisions whose apply has not completed. They are
// written first, and count once the record of their release has their number.
func (c *Cluster) dropUnfinished(ctx context.Context, revisions *api.List, namespace string) error {
	releases, err := c.List(ctx, api.ReleaseKind, api.ListOptions{Namespace: namespace})
	if err != nil {
		return err
	}
	for _, o := range releases.Items {
		r, err := api.Decode[api.Release](o)
		if err != nil {
			return err
		}
		next := api.RevisionKind.Key(r.Namespace, fmt.Sprintf("%s.%d", r.Name, r.Spec.Revision+1))
		revisions.Items = slices.DeleteFunc(revisions.Items, func(o object.Object) bool { return o.Key() == next })
	}
	return nil
}

// Kinds returns the kinds that the cluster serves. If an API group is unavailable, it
// returns the other kinds together with an [*api.IncompleteDiscoveryError].
func (c *Cluster) Kinds(ctx context.Context) ([]api.Kind, error) {
	d, err := c.Discover(ctx)
	if err != nil {
		return nil, err
	}
	kinds, err := c.DescribeKinds(ctx, d)
	if err == nil && len(d.Unavailable) > 0 {
		err = &api.IncompleteDiscoveryError{GroupVersions: d.Unavailable}
	}
	return kinds, err
}

// Transact executes the operations of t in stages, and is not atomic. A transaction
// that changes objects other than hooks must also write a Release. If such a
// transaction fails after it has locked the release, the error is an
// [*api.PartialError].
//
// If t.DryRun is set, Transact writes nothing, and its error names every rejected
// operation.
func (c *Cluster) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	w := newWork(c, t.Operations)
	if t.DryRun {
		return w.dryRun(ctx)
	}
	return w.do(ctx)
}
