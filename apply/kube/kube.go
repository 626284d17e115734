// Package kube lets package apply work on any Kubernetes API, so that the same
// bundles, plans and releases do there what they do on Writ's own.
//
// There are no transactions there. A Cluster rehearses one by dry runs, and does
// it in stages by server-side applies: definitions first, then namespaces, what
// workloads use, workloads, and last what is deleted. It stops at the first
// refusal. What is done stays done, and is known: the record of a release names
// its objects before the first of them is made, so the next application goes on
// from there and nothing is ever left behind or deleted by mistake.
//
// Releases are kept as ConfigMaps, without the values of Secrets.
package kube

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

// Cluster is a Kubernetes cluster as an api.Client. Releases and their
// revisions can be read and listed, and are written by transactions only.
type Cluster struct {
	*client.Client
}

var _ api.Client = (*Cluster)(nil)

// Connect finds a cluster as kubectl does: path is a kubeconfig, by default
// those of $KUBECONFIG or of the home directory, and name one of its contexts,
// by default the current one. It does not connect yet.
func Connect(path, name string) (*Cluster, error) {
	c, err := client.Connect(client.ConnectOptions{Kubeconfig: path, Context: name})
	if err != nil {
		return nil, err
	}
	return &Cluster{c.Client}, nil
}

// Get reads one object, or the record of a release.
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

// List reads the objects of a kind, or the records of releases. Of Writ's other
// kinds there are only Sources.
func (c *Cluster) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	if k.Group != api.Group || k.Kind == api.SourceKind.Kind {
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
	if k.Kind == api.RevisionKind.Kind {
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

// Kinds returns the served kinds. If an API group is unavailable, it returns the
// others together with an *api.IncompleteDiscoveryError.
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

// Transact does a transaction step by step, or rehearses it. An error that comes
// after the first step is an api.PartialError.
func (c *Cluster) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	w := newWork(c, t.Operations)
	if t.DryRun {
		return w.dryRun(ctx)
	}
	return w.do(ctx)
}
