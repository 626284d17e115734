package copies

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/isolate"
	"github.com/writ-dev/writ/render"
)

// definitionTimeout bounds the wait for a new CRD to be served.
const definitionTimeout = time.Minute

// listKinds accepts an incomplete answer, since each plan is checked for objects outside the namespace.
func (c *Copy) listKinds(ctx context.Context) ([]api.Kind, error) {
	served, err := c.Cluster.Direct.Kinds(ctx)
	if err != nil && !errors.As(err, new(*api.IncompleteDiscoveryError)) {
		return nil, fmt.Errorf("read API discovery: %w", err)
	}
	return served, nil
}

func (c *Copy) splitShared(ctx context.Context, b *render.Bundle) (isolate.Split, []api.Kind, error) {
	served, err := c.listKinds(ctx)
	return isolate.SplitShared(b.Documents, served, !c.Cluster.IsKubernetes()), served, err
}

// EnsureShared checks that the cluster has the classes, CRDs and similar objects which the copy
// relies on. If the request allows it, it creates the missing ones, after a confirmation if asked.
func (c *Copy) EnsureShared(ctx context.Context, asks bool) error {
	split, served, err := c.splitShared(ctx, c.Rendered.Bundle)
	if err != nil {
		return err
	}
	if len(split.Unused) > 0 {
		c.ui.Step("note", "left out, because a copy has nothing outside its namespace: %s", listNames(split.Unused))
	}

	var missing []render.Document
	for _, d := range split.Shared {
		live, err := c.Cluster.Direct.GetLive(ctx, d.Object)
		switch {
		case apierrors.IsNotFound(err):
			missing = append(missing, d)
		case apierrors.IsForbidden(err):
			c.ui.StepOnce("note", "the copy uses the cluster's "+formatName(d.Object)+", which you may not read to compare with its document")
		case err != nil:
			return fmt.Errorf("read %s: %w", formatName(d.Object), err)
		case differsFromLive(d.Object, live, served):
			c.warnOnce(fmt.Sprintf("the copy uses the cluster's %s, which differs from its document; a copy never changes it", formatName(d.Object)))
		}
	}

	if len(missing) == 0 {
		return nil
	}
	if !c.request.CreateShared {
		hint := "apply the environment itself first, or pass --create-shared to 'writ apply' or 'writ up', which creates them for all to use"
		return newError(hint, "the cluster lacks %s, which copies share and never own", listNames(missing))
	}
	if asks {
		if err := c.ui.Confirm(fmt.Sprintf("create %s in %s?", listNames(missing), c.Cluster)); err != nil {
			return err
		}
	}
	return c.createShared(ctx, missing)
}

// differsFromLive ignores the fields that only the live object has, such as defaults.
func differsFromLive(document, live object.Object, served []api.Kind) bool {
	i := slices.IndexFunc(served, func(k api.Kind) bool { return k.Is(document) })
	if i < 0 {
		return false
	}

	wanted := document.Tree()
	delete(wanted, "metadata")
	return slices.ContainsFunc(diff.Compare(served[i], live.Tree(), wanted), func(c diff.Change) bool { return c.New != nil })
}

// createShared never updates, so that two copies cannot disagree about an object.
func (c *Copy) createShared(ctx context.Context, documents []render.Document) error {
	for _, d := range documents {
		_, err := c.Cluster.Direct.Create(ctx, d.Object)
		if err != nil && !apierrors.IsAlreadyExists(err) {
			return fmt.Errorf("create %s: %w", formatName(d.Object), err)
		}
		if err == nil {
			c.ui.Step("created", "%s, which belongs to no release and outlives the copy", formatName(d.Object))
		}

		if api.Definition.Is(d.Object) {
			if err := c.awaitServed(ctx, d.Object.Name()); err != nil {
				return fmt.Errorf("wait for %s to be served: %w", formatName(d.Object), err)
			}
		}
	}
	return nil
}

func (c *Copy) awaitServed(ctx context.Context, definition string) error {
	return wait.PollUntilContextTimeout(ctx, pollInterval, definitionTimeout, true, func(ctx context.Context) (bool, error) {
		served, _ := c.Cluster.Direct.Kinds(ctx) // it may be incomplete
		return slices.ContainsFunc(served, func(k api.Kind) bool { return k.Resource+"."+k.Group == definition }), nil
	})
}

func formatName(o object.Object) string { return o.Kind() + "/" + o.Name() }

func listNames(documents []render.Document) string {
	var names []string
	for _, d := range documents {
		names = append(names, formatName(d.Object))
	}
	return strings.Join(names, ", ")
}
