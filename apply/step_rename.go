package apply

import (
	"context"
	"fmt"
)

// forgetRenamed deletes the release that the plan has renamed, if it holds nothing more. It
// goes by the stored records, because a plan file could name any release.
func (r *Run) forgetRenamed(ctx context.Context) error {
	if r.Plan.Rename == nil {
		return nil
	}

	current, err := r.journal.read(ctx)
	if err != nil {
		return err
	}

	for _, old := range current.Neighbors {
		if !current.IsRenamedFrom(old) || len(old.Spec.Inventory) > 0 {
			continue
		}
		if err := Forget(ctx, r.client, r.Plan.Namespace, old.Object.Name()); err != nil {
			return fmt.Errorf("delete the record of the renamed release %s: %w; %s", old.Name(), err, r.Plan.formatResumeHint())
		}
	}
	return nil
}
