package registry

import (
	"encoding/json"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// The next apply of a release deletes what its inventory lists, and a rollback
// applies what a revision holds, each with the rights of its caller. So
// inventories are authorized when they are written, and revisions record their author.

// completeInventory authorizes the new items of a Release, and gives them the UIDs
// that they lack, as objects have them when all of the transaction is done. An
// applier cannot know them before, and an inventory without them could not tell an
// object from another one of the same name.
func (t *tx) completeInventory(o *outcome) error {
	if o.removed || o.key.Group != api.Group || o.key.Kind != api.ReleaseKind.Kind {
		return nil
	}
	listed := listInventory(t.staged[o.key].live)
	tree := o.object.Tree()
	inventory, _ := child(tree, "spec")["inventory"].([]any)
	missing := false
	for n, i := range inventory {
		item, _ := i.(map[string]any)
		text := func(name string) string { s, _ := item[name].(string); return s }
		key, uid := object.Key{Group: text("group"), Kind: text("kind"), Namespace: text("namespace"), Name: text("name")}, text("uid")
		was, known := listed[key]
		if known = known && was == uid; known && uid != "" {
			continue
		}
		if allowed := t.mayChange(key); !allowed && !known {
			return apierrors.NewForbidden(resourceOf(api.ReleaseKind), o.key.Name, fmt.Errorf("spec.inventory[%d]: user %q cannot change %s, so the release cannot list it", n, t.u.Name, key))
		} else if held, ok := t.get(key); ok && allowed && uid == "" {
			item["uid"], missing = held.Meta().UID, true
		}
	}
	if !missing {
		return nil
	}
	next, err := object.FromTree(tree)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	t.stage(o.key, next)
	o.object = next
	return nil
}

// listInventory returns the UIDs in a Release, which may be zero.
func listInventory(release object.Object) map[object.Key]string {
	uids := map[object.Key]string{}
	if release.IsZero() {
		return uids
	}
	if r, err := api.Decode[api.Release](release); err == nil {
		for _, i := range r.Spec.Inventory {
			uids[object.Key{Group: i.Group, Kind: i.Kind, Namespace: i.Namespace, Name: i.Name}] = i.UID
		}
	}
	return uids
}

// mayChange reports whether the user may update or delete an object, or creates it
// in this transaction.
func (t *tx) mayChange(key object.Key) bool {
	if !t.u.isRestricted() {
		return true
	}
	k, served := t.lookup(key.Group, key.Kind)
	if !served || key != k.Key(key.Namespace, key.Name) {
		return false
	}
	if s := t.staged[key]; s != nil && s.live.IsZero() && t.may("create", k, key.Namespace, key.Name) {
		return true
	}
	return t.may("patch", k, key.Namespace, key.Name) || t.may("update", k, key.Namespace, key.Name) || t.may("delete", k, key.Namespace, key.Name)
}

// recordRevisionAuthor annotates a new ReleaseRevision, unless its writer has all rights.
func (t *tx) recordRevisionAuthor(_ api.Kind, _, live object.Object, tree map[string]any) error {
	annotations, _ := metadata(tree)["annotations"].(map[string]any)
	isRestored := annotations[api.AnnotationAuthor] != nil && t.hasAllRights()
	if !live.IsZero() || !t.u.isRestricted() || isRestored {
		return nil
	}

	author, err := json.Marshal(api.SourceUser{Username: t.u.Name, Groups: t.u.Groups})
	child(metadata(tree), "annotations")[api.AnnotationAuthor] = string(author)
	return err
}
