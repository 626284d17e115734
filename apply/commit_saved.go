package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// restoreDocument completes an object of a saved plan. The file has no Secret
// values, and a plan without ServerSideApply has merged objects in place of
// documents. prove then checks that the result is what the plan shows.
func (cm *commit) restoreDocument(ctx context.Context, it *item, doc object.Object) (err error) {
	form := cm.plan.Target.backend().findSavedForm(cm.plan, it)
	switch {
	case !it.Sealed && !form.merged:
		return nil
	case !it.Sealed || cm.plan.Rollback > 0 || form.generated:
		if doc, err = cm.findRecordedDocument(ctx, it.Key); err == nil && it.Sealed {
			doc, err = fillSecret(doc, it.live)
		}
	case cm.options.Bundle == nil:
		return diag.List{{
			Code: "SEALED", Object: it.Key.String(),
			Message: "the plan does not hold the values of Secrets, so it cannot be applied by itself",
			Hint:    "also pass the directory that it was made from",
		}}
	case doc.IsZero():
		return errors.New("apply: the bundle lacks " + it.Key.String())
	}
	if err != nil {
		return err
	}
	if doc, err = prepareDocument(it.kind, doc); err != nil {
		return err
	}
	if doc, err = setSecretVersions(doc, readVersionsAnnotation(it.Object)); err != nil {
		return err
	}
	if it.Object, err = addMark(doc, it.Object.Meta().Annotations[api.AnnotationRelease]); err != nil || !form.merged {
		return err
	}
	holder := cmp.Or(cm.release.FindHolder(it.Key, it.live), &cm.release.Holder)
	if err := holder.LoadPrevious(ctx, cm.client); err != nil {
		return err
	}
	it.previous = holder.Previous[it.Key]
	return newPlanner(cm.client, cm.kinds, &render.Bundle{}, Options{}).planTransfer(ctx, it)
}

// findRecordedDocument returns a document from the plan's release record.
func (cm *commit) findRecordedDocument(ctx context.Context, k object.Key) (object.Object, error) {
	if cm.recorded == nil && cm.plan.Record != nil && !cm.plan.Record.Object.IsZero() {
		r, err := api.Decode[api.Release](cm.plan.Record.Object)
		if err != nil {
			return object.Object{}, err
		}
		objects, err := record.Unpack(r.Spec.Documents)
		if err != nil {
			return object.Object{}, err
		}
		b := render.FromObjects(objects)
		if b.Documents, _, err = fillCredentials(ctx, cm.client, b.Documents, cm.plan.Rollback > 0); err != nil {
			return object.Object{}, err
		}
		cm.recorded = slices.Collect(documentsOf(b))
	}
	if i := slices.IndexFunc(cm.recorded, func(o object.Object) bool { return o.Key() == k }); i >= 0 {
		return cm.recorded[i], nil
	}
	return object.Object{}, rejectPlan(k.String(), "", "the plan changes an object that is not among its documents")
}
