package gitsync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// NewSecretInputError explains why a Source cannot have an input.
func NewSecretInputError(name string) error {
	return fmt.Errorf("input %s is secret, and viewers can read a Source's inputs; instead, commit the Secret encrypted with SOPS "+
		"and pass --decryption-secret, or create it with 'kubectl create secret' and refer to it by name", name)
}

// checkInputs fails if one of the Source's inputs is among secrets, and erases the values of
// those. It also fails if one was erased before, so that no commit is applied without its input.
func (l *loader) checkInputs(ctx context.Context, secrets []string) *failure {
	inputs := l.source.Spec.Inputs
	for _, name := range slices.Sorted(maps.Keys(inputs)) {
		if inputs[name] == api.ErasedInput || slices.Contains(secrets, name) && inputs[name] != "" {
			err := l.eraseInputs(ctx, secrets)
			note := fmt.Errorf("change the secret's value, and run 'writ sync add --update' with --unset input=%s", name)
			return newFailure(api.SourceRendered, reasonSecretInput, err != nil, errors.Join(NewSecretInputError(name), note, err))
		}
	}
	return nil
}

// eraseInputs replaces the stored values of some inputs, and drops kubectl's copy of them.
func (l *loader) eraseInputs(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}

	o, err := l.env.Client.Get(ctx, keyOf(l.source))
	if err != nil {
		return err
	}

	tree := o.Tree()
	unstructured.RemoveNestedField(tree, "metadata", "annotations", corev1.LastAppliedConfigAnnotation)
	for _, name := range names {
		// The project's own inputs are not stored in the Source.
		if value, _, _ := unstructured.NestedString(tree, "spec", "inputs", name); value != "" {
			_ = unstructured.SetNestedField(tree, api.ErasedInput, "spec", "inputs", name) // the path exists
		}
	}

	o, _ = object.FromTree(tree) // its identity is unchanged
	_, err = l.env.Client.Update(ctx, o)
	return err
}
