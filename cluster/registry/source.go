package registry

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// recordSourceAuthor makes the user who writes the spec of a Source its author, and
// requires that they may impersonate its ServiceAccount. Suspending, resuming and
// erasing an input do not count, because they cannot change what is applied.
//
// It confines every Source but those that an earlier version has stored without a ServiceAccount.
func (t *tx) recordSourceAuthor(k api.Kind, next, live object.Object, tree map[string]any) error {
	spec := maps.Clone(child(tree, "spec"))
	var was map[string]any
	if !live.IsZero() {
		was = child(live.Tree(), "spec")
		inputs, _ := spec["inputs"].(map[string]any)
		for name, value := range inputs {
			if value == api.ErasedInput {
				child(was, "inputs")[name] = value
			}
		}

		if copyField(spec, was, "suspend"); reflect.DeepEqual(spec, was) {
			return nil
		}
	}
	account, _ := spec["serviceAccountName"].(string)
	if account != "" && !slices.Contains(t.u.Groups, masters) && !t.may("impersonate", api.ServiceAccount, next.Namespace(), account) {
		return apierrors.NewForbidden(resourceOf(k), next.Name(), fmt.Errorf("spec.serviceAccountName: user %q cannot impersonate ServiceAccount %s", t.u.Name, account))
	}
	author := map[string]any{"username": t.u.Name}
	var groups []any
	for _, g := range t.u.Groups {
		groups = append(groups, g)
	}
	if len(groups) > 0 {
		author["groups"] = groups
	}

	status := child(tree, "status")
	status["author"] = author
	if live.IsZero() || was["serviceAccountName"] != nil {
		status["confined"] = true
	}
	if was["repo"] != spec["repo"] || was["path"] != spec["path"] || was["environment"] != spec["environment"] {
		delete(status, "releaseNamespace")
	}
	return nil
}
