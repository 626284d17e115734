package registry

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A NodeKey record binds a node name to the fingerprint of a public key. Removing
// the Node empties the record in the same command. It is not deleted, because
// having no record marks a node that joined before names were bound.
const nodeKeyKind = "NodeKey"

// registrationTime is how long a name stays reserved while its Node does not exist.
const registrationTime = time.Minute

func nodeKeyRecord(name string) object.Key {
	return object.Key{Group: recordGroup, Kind: nodeKeyKind, Name: name}
}

// NodeKey returns the fingerprint that a node name is bound to, which is empty
// once the Node was deleted. recorded is false if neither has ever happened.
func (c *Client) NodeKey(name string) (fingerprint string, recorded bool) {
	o, ok := c.r.o.Store.View().Get(nodeKeyRecord(name))
	if !ok {
		return "", false
	}
	return o.Meta().Annotations["key"], true
}

// BindNodeKey binds a node name to a key. It returns a Conflict if the name is
// bound to a key other than fingerprint and previous. An empty fingerprint frees
// the name. The caller has authorized the request.
func (c *Client) BindNodeKey(ctx context.Context, name, fingerprint, previous string) error {
	_, _, errs := c.commit(ctx, []op{func(t *tx) (outcome, error) {
		if record, ok := t.get(nodeKeyRecord(name)); ok {
			switch record.Meta().Annotations["key"] {
			case fingerprint:
				return outcome{}, nil
			case "", previous:
			default:
				if err := t.checkNameAbandoned(record); err != nil {
					return outcome{}, err
				}
			}
		}
		t.stageNodeKey(name, fingerprint)
		return outcome{}, nil
	}}, false)
	if errs != nil {
		return errs[0]
	}
	return nil
}

// checkNameAbandoned succeeds if the holder of a name never registered its Node.
func (t *tx) checkNameAbandoned(record object.Object) error {
	name := record.Name()
	remedy := fmt.Sprintf("if that node is gone for good, free the name with 'kubectl delete node %s'", name)
	if _, registered := t.get(api.Node.Key("", name)); !registered {
		since, _ := time.Parse(time.RFC3339, record.Meta().Annotations["since"])
		if t.now.Sub(since) >= registrationTime {
			return nil
		}
		remedy = "if that agent failed to start, try again in a minute"
	}
	e := apierrors.NewConflict(resourceOf(api.Node), name, nil)
	e.ErrStatus.Message = fmt.Sprintf("node name %q belongs to another agent's key; choose another name with --name or, %s", name, remedy)
	return e
}

func (t *tx) stageNodeKey(name, fingerprint string) {
	o, err := object.FromTree(map[string]any{
		"apiVersion": recordGroup + "/" + recordVersion, "kind": nodeKeyKind,
		"metadata": map[string]any{"name": name, "annotations": map[string]any{"key": fingerprint, "since": t.now.Format(time.RFC3339)}},
	})
	if err == nil { // Strings always encode.
		t.stage(nodeKeyRecord(name), o)
	}
}

// retireNode frees a removed Node's addresses and name, which revokes its certificates.
func (t *tx) retireNode(uid string, tree map[string]any) {
	t.releaseNode(uid, tree)
	t.stageNodeKey(treeName(tree), "")
}
