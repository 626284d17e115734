package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// minListed is the number of objects of a kind and namespace from which one list replaces their reads.
const minListed = 8

// ListMissing returns the objects of a release's inventory that should exist and do not, and
// those that the user may not read. It checks only built-in kinds; see [Look] for the others.
func ListMissing(ctx context.Context, c api.Client, r *api.Release) (missing, forbidden []object.Key, _ error) {
	groups := map[object.Key][]object.Key{}
	for _, item := range r.Spec.Inventory {
		kind, isBuiltIn := api.Lookup(item.Group, item.Kind)
		if isBuiltIn && !isTemporaryItem(item) {
			group := kind.Key(item.Namespace, "")
			groups[group] = append(groups[group], record.ItemKey(item))
		}
	}

	for _, keys := range groups {
		absent, err := selectAbsent(ctx, c, keys)
		if apierrors.IsForbidden(err) {
			forbidden = append(forbidden, keys...)
		} else if err != nil {
			return nil, nil, err
		}
		missing = append(missing, absent...)
	}

	slices.SortFunc(missing, compareKeys)
	slices.SortFunc(forbidden, compareKeys)
	missing, err := dropHooks(ctx, c, r, missing)
	return missing, forbidden, err
}

// isTemporaryItem reports whether a release is complete without an object of its inventory.
func isTemporaryItem(item api.InventoryItem) bool {
	k := record.ItemKey(item)
	mayEnd := isJobOrPod(k)
	isCopy := lower.IsRolloutPolicyKey(k) || strings.HasPrefix(k.Name, access.RetiringPrefix)
	return mayEnd || isCopy || item.RetainedFor > 0
}

// selectAbsent takes the keys of one built-in kind and namespace.
func selectAbsent(ctx context.Context, c api.Client, keys []object.Key) (absent []object.Key, _ error) {
	listed := map[object.Key]bool{}
	if len(keys) >= minListed {
		kind, _ := api.Lookup(keys[0].Group, keys[0].Kind)
		objects, err := request.ListVisible(ctx, c, kind, keys[0].Namespace)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			listed[o.Key()] = true
		}
	}

	for _, k := range keys {
		if listed[k] {
			continue
		}

		o, err := request.Get(ctx, c, k)
		if err != nil {
			return nil, err
		}
		if o.IsZero() {
			absent = append(absent, k)
		}
	}
	return absent, nil
}

func dropHooks(ctx context.Context, c api.Client, r *api.Release, keys []object.Key) ([]object.Key, error) {
	if len(keys) == 0 {
		return nil, nil
	}

	documents, err := record.LoadDocuments(ctx, c, r.Namespace, r.Name, r.Spec.Documents)
	if err != nil {
		return nil, fmt.Errorf("%s does not exist; read the documents that say whether it should: %w", keys[0], err)
	}

	isHook := map[object.Key]bool{}
	for _, d := range documents {
		h, _ := hook.Parse(d) // the plan has validated it
		isHook[d.Key()] = h.Runs()
	}
	return slices.DeleteFunc(keys, func(k object.Key) bool { return isHook[k] }), nil
}
