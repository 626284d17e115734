package registry

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

// applyOperation stages a server-side apply or an applied creation.
func (t *tx) applyOperation(o api.Operation) (_ outcome, err error) {
	if o.Object, err = t.convertToStored(o.Object); err != nil {
		return outcome{}, err
	}
	k, err := t.identify(o.Object)
	if err != nil {
		return outcome{}, err
	}
	if o.FieldManager == "" {
		return outcome{}, apierrors.NewBadRequest("fieldManager is required for an apply")
	}
	if errs := metavalidation.ValidateFieldManager(o.FieldManager, field.NewPath("fieldManager")); len(errs) > 0 {
		return outcome{}, apierrors.NewBadRequest(errs.ToAggregate().Error())
	}
	key := o.Object.Key()
	if o.Action == api.ActionCreate {
		err = t.requireAbsent(k, key)
	} else if o.UID != "" || o.ResourceVersion != "" {
		_, _, err = t.existing(o.Object, preconditions{uid: o.UID, resourceVersion: o.ResourceVersion})
	}
	if err != nil {
		return outcome{}, err
	}
	out, err := t.apply(k, key, Patch{Data: o.Object.JSON(), Force: o.Force, manager: o.FieldManager, transfer: o.Transfer}, WriteOptions{})
	if apierrors.IsBadRequest(err) {
		// The merge reports a malformed document without field paths or hints.
		tree, precise := t.shape(k, o.Object, Strict)
		if precise == nil {
			_, precise = t.admit(k, tree, object.Object{})
		}
		return out, cmp.Or(precise, err)
	}
	return out, err
}

// convertToStored converts a custom resource from any served version to the stored one.
func (t *tx) convertToStored(o object.Object) (object.Object, error) {
	c, ok := t.customs().Lookup(o.Group(), o.Kind())
	if !ok || c.APIVersion() == o.APIVersion() || !slices.Contains(c.Versions, path.Base(o.APIVersion())) {
		return o, nil
	}
	tree := o.Tree()
	tree["apiVersion"] = c.APIVersion()
	return object.FromTree(tree)
}

// requireAbsent checks that a name is free, also for the second half of a replacement.
func (t *tx) requireAbsent(k api.Kind, key object.Key) error {
	o, exists := t.get(key)
	switch {
	case !exists:
		return nil
	case t.staged[key] == nil || o.Meta().DeletionTimestamp == "":
		return apierrors.NewAlreadyExists(resourceOf(k), key.Name)
	case t.isUnusedStorage(o):
		t.remove(k, o)
		return nil
	}
	return apierrors.NewBadRequest("cannot be replaced in one transaction, because its deletion waits for a finalizer or a grace period; delete it first, then apply again")
}

// apply merges what the manager wants into the object, or makes it.
func (t *tx) apply(k api.Kind, key object.Key, p Patch, w WriteOptions) (outcome, error) {
	v, err := object.Unmarshal(p.Data)
	wanted, ok := v.(map[string]any)
	if err != nil || !ok {
		return outcome{}, apierrors.NewBadRequest("an apply patch must be an object")
	}
	live, exists := t.get(key)
	if !exists && p.Sub != "" {
		return outcome{}, notFound(k, key.Name)
	}
	if !exists && p.CreateRefusal != nil {
		return outcome{}, p.CreateRefusal
	}
	if rv, _ := metadataOrNil(wanted)["resourceVersion"].(string); !exists && rv != "" && rv != "0" {
		return outcome{}, conflict(k, key.Name, "the object has been deleted; please apply your changes to the latest version and try again")
	}
	f, err := t.fields(k)
	if err != nil {
		return outcome{}, err
	}
	if !k.Custom { // whose schema says where null is a value
		wanted = object.DropNulls(wanted).(map[string]any)
	}
	if k.GVK() == api.Secret.GVK() { // else the merge says what is wrong, with the values
		if err := t.strict(admission.StrictTree(k, wanted), Strict); err != nil {
			return outcome{}, err
		}
	}
	manager := cmp.Or(p.manager, t.u.Manager)
	if exists {
		if live, err = ownership.Transfer(live, manager, p.transfer); err != nil {
			return outcome{}, apierrors.NewBadRequest(err.Error())
		}
	}
	merge := f.Apply
	if p.manager != "" {
		merge = f.ApplyWithDuplicates // a transaction accepts what an update does
	}
	merged, err := merge(ownership.Write{Manager: manager, Sub: p.Sub, Now: t.now}, treeOrNil(live), wanted, p.Force)
	if err != nil {
		return outcome{}, err
	}
	fields, _ := metadata(merged)["managedFields"].([]any)
	delete(metadata(merged), "managedFields")
	// Whose the fields are is decided.
	decided := func(_ api.Kind, live object.Object, _ map[string]any, next object.Object) (object.Object, error) {
		return withFields(next.Tree(), treeOrNil(live), fields)
	}
	next, err := object.FromTree(merged)
	if err != nil {
		return outcome{}, apierrors.NewBadRequest(err.Error())
	}
	if next.Key() != key {
		return outcome{}, apierrors.NewBadRequest(fmt.Sprintf("the applied object is %s, but the request is for %s", next.Key(), key))
	}
	switch {
	case !exists:
		tree, err := t.shape(k, next, w.validation())
		if err != nil {
			return outcome{}, err
		}
		return t.createShaped(k, tree, func(_ api.Kind, tree map[string]any) error {
			if len(fields) > 0 {
				metadata(tree)["managedFields"] = fields
			}
			return nil
		})
	case p.Sub == SubStatus:
		return t.updateStatusManaged(next, preconditions{}, w.validation(), decided)
	}
	return t.updateManaged(next, preconditions{}, w.validation(), "", decided)
}
