package record

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// WriteOutcome annotates the ReleaseRevision with the given key, if it exists and has the
// digest. It never replaces a success. It does not write the Release, since that would make
// other plans stale.
func WriteOutcome(ctx context.Context, c api.Client, key object.Key, digest string, outcome api.Outcome) error {
	stored, err := request.Get(ctx, c, key)
	if err != nil || stored.IsZero() {
		return err
	}
	revision, err := api.Decode[api.ReleaseRevision](stored)
	if err != nil {
		return err
	}

	known := revision.ReadOutcome()
	if revision.Spec.Digest != digest || known == outcome || known == api.OutcomeSucceeded {
		return nil
	}

	// The spec is immutable, so it must keep the fields that this version does not know.
	tree := stored.Tree()
	if err := unstructured.SetNestedField(tree, string(outcome), "metadata", "annotations", api.AnnotationOutcome); err != nil {
		return err
	}
	annotated, err := object.FromTree(tree)
	if err != nil {
		return err
	}

	update := api.Operation{Action: api.ActionUpdate, Object: annotated, UID: stored.Meta().UID, ResourceVersion: stored.Meta().ResourceVersion}
	_, err = c.Transact(ctx, api.Transaction{Operations: []api.Operation{update}})
	return err
}
