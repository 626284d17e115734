package registry

import (
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// orphaning is a deletion that has left its dependents behind.
type orphaning struct {
	owner object.Object
	// before and after are the dependents with and without their owner reference.
	before, after []object.Object
}

// continueWorkload gives a new Deployment or StatefulSet the UID and the dependents of the
// one that this transaction has just deleted with orphan propagation. Its running pods
// thus keep their access, logins and approvals. That amounts to an update, so it needs
// the right to one.
func (t *tx) continueWorkload(k api.Kind, tree map[string]any) {
	last := t.lastOrphaning
	m := metadata(tree)
	namespace, _ := m["namespace"].(string)
	if last == nil || last.owner.Key() != k.Key(namespace, treeName(tree)) {
		return
	}
	t.lastOrphaning = nil

	was := last.owner.Tree()
	isSameSet := api.StatefulSet.Is(last.owner) && reflect.DeepEqual(child(was, "spec")["selector"], child(tree, "spec")["selector"])
	if !isSameSet && !api.Deployment.Is(last.owner) {
		return
	}
	if t.u.isRestricted() && !t.may("patch", k, namespace, last.owner.Name()) {
		return
	}

	m["uid"] = last.owner.Meta().UID
	m["creationTimestamp"] = metadata(was)["creationTimestamp"]
	m["generation"] = json.Number(fmt.Sprint(last.owner.Meta().Generation + 1))
	if isSameSet && was["status"] != nil {
		tree["status"] = was["status"] // it names the current revision
	}

	for i, orphan := range last.after {
		if current, _ := t.get(orphan.Key()); current == orphan {
			t.stage(orphan.Key(), last.before[i])
		}
	}
}
