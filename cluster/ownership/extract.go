package ownership

import (
	"bytes"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v7/typed"
	"sigs.k8s.io/structured-merge-diff/v7/value"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ExtractApplied returns the document with the fields that a manager has applied and
// still owns. Applying it changes nothing.
func ExtractApplied(k api.Kind, live object.Object, manager string) (map[string]any, error) {
	f, err := Find(k)
	if err != nil {
		return nil, err
	}

	applied, err := readAppliedFields(live, manager)
	if err != nil {
		return nil, err
	}

	var whole unstructured.Unstructured
	if err := whole.UnmarshalJSON(live.JSON()); err != nil {
		return nil, err
	}
	//lint:ignore SA1019 AsTyped rejects fields that the schema lacks, which a newer Kubernetes may have
	tree := typed.AsTypedUnvalidated(value.NewValueInterface(whole.Object), f.typ.Schema, f.typ.TypeRef)
	whole.Object, _ = tree.ExtractItems(applied.Leaves()).AsValue().Unstructured().(map[string]any)
	if whole.Object["metadata"] == nil { // empty annotations leave a null, in which no name can be set
		delete(whole.Object, "metadata")
	}
	whole.SetGroupVersionKind(k.GVK())
	whole.SetNamespace(live.Namespace())
	whole.SetName(live.Name())
	return whole.Object, nil
}

// readAppliedFields returns the fields that a manager has applied, as a set of the
// version of structured-merge-diff that Kubernetes' field manager uses.
func readAppliedFields(live object.Object, manager string) (*fieldpath.Set, error) {
	entries, err := ReadEntries(live)
	if err != nil {
		return nil, err
	}

	text, err := FindApplied(entries, manager).ToJSON()
	if err != nil {
		return nil, fmt.Errorf("encode managedFields of %s: %w", live.Key(), err)
	}

	applied := fieldpath.NewSet()
	if err := applied.FromJSON(bytes.NewReader(text)); err != nil {
		return nil, fmt.Errorf("read managedFields of %s: %w", live.Key(), err)
	}

	return applied, nil
}
