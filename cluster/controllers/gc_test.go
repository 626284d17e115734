package controllers_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controllers/internal/gc"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/registry"
)

// setOwners makes the named Secrets the owners of ref.
func setOwners(ref string, block bool, owners ...string) Step {
	return func(ctx context.Context, c *registry.Client) error {
		var refs []string
		for _, name := range owners {
			o, err := c.Get(ctx, api.Secret.Key("default", name))
			if err != nil {
				return err
			}
			refs = append(refs, fmt.Sprintf("{apiVersion: v1, kind: Secret, name: %s, uid: %q, blockOwnerDeletion: %t}", name, o.Meta().UID, block))
		}
		return Patch(ref, "metadata: {ownerReferences: ["+strings.Join(refs, ",")+"]}")(ctx, c)
	}
}

func TestCollect(t *testing.T) {
	const a, b, c = "Secret/a", "Secret/b", "Secret/c"
	chain := Steps(Create(a), Create(b), Create(c), setOwners(b, true, "a"), setOwners(c, true, "b"))
	shared := Steps(Create(a), Create(b), Create(c), setOwners(c, true, "a", "b"))
	hold := func(ref string) Step { return Patch(ref, `metadata: {finalizers: [example.com/hold]}`) }
	want := func(names ...string) Step { return WantNames("Secret", names...) }
	foreground := DeleteWith(a, registry.DeleteOptions{Propagation: "Foreground"})
	Cases{
		"background":         {chain, Delete(a), want()},
		"orphan":             {chain, DeleteWith(a, registry.DeleteOptions{Propagation: "Orphan"}), want("b", "c")},
		"two owners":         {shared, Delete(a), Want(c, "{.metadata.ownerReferences[*].name}", "b"), Delete(b), want()},
		"stale UID":          {Create(a), Create(b, `metadata: {ownerReferences: [{apiVersion: v1, kind: Secret, name: a, uid: old}]}`), want("a")},
		"unknown owner kind": {Create(a, `metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: Gate, name: a, uid: old}]}`), want("a")},

		"foreground waits":             {chain, hold(c), foreground, want("a", "b", "c"), Patch(c, `metadata: {finalizers: null}`), want()},
		"foreground, non-blocking":     {chain, hold(c), setOwners(c, false, "b"), foreground, want("c")},
		"foreground, unblocked later":  {chain, hold(c), foreground, setOwners(c, false, "b"), want("c")},
		"foreground, cycle":            {chain, setOwners(a, true, "c"), foreground, want()},
		"foreground, second owner":     {shared, foreground, want("b", "c")},
		"foreground, disowns first":    {shared, hold(a), foreground, Want(c, "{.metadata.ownerReferences[*].name}", "b")},
		"foreground, finalizing owner": {shared, hold(b), Delete(b), foreground, want("b", "c")},
	}.Run(t, gc.New)
}
