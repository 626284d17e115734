package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// DeleteClaim deletes an unused claim of o.Namespace with its data.
func (c *Cluster) DeleteClaim(ctx context.Context, name string, o Options) error {
	k := api.PersistentVolumeClaim.Key(o.Namespace, name)
	claim, err := c.Get(ctx, k)
	if err != nil {
		return fmt.Errorf("read %s: %w", k, err)
	}

	unused, err := diagnose.ListUnusedClaims(ctx, c, o.Namespace)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(unused, func(other object.Object) bool { return other.Key() == k }) {
		return diag.List{{
			Code: "DELETES", Object: k.String(), Message: "is in use; nothing was deleted",
			Hint: "remove its mounts from the project, or the workload that has them, and apply",
		}}
	}

	if !o.Yes {
		if err := c.ui.Confirm(fmt.Sprintf("delete %s and its data from %s?", k, c.name)); err != nil {
			return err
		}
	}
	if err := c.Delete(ctx, k, claim.Meta().UID); err != nil {
		return fmt.Errorf("delete %s: %w", k, err)
	}

	if o.Output != "" {
		return c.ui.Encode(o.Output, map[string]object.Key{"deleted": k})
	}
	_, err = fmt.Fprintf(c.ui.Out, "deleted %s\n", k)
	return err
}
