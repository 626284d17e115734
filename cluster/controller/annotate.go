package controller

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Annotate sets one annotation of an object, or removes it if value is empty. It is a
// Conflict if the object changes meanwhile.
func Annotate(ctx context.Context, c api.Client, k object.Key, name, value string) error {
	o, err := c.Get(ctx, k)
	if err != nil || o.Meta().Annotations[name] == value {
		return err
	}

	tree := o.Tree()
	if value == "" {
		unstructured.RemoveNestedField(tree, "metadata", "annotations", name)
	} else if err := unstructured.SetNestedField(tree, value, "metadata", "annotations", name); err != nil {
		return err
	}

	if o, err = object.FromTree(tree); err != nil {
		return err
	}
	_, err = c.Update(ctx, o)
	return err
}
