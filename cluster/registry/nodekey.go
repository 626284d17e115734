package registry

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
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

// NodeKeyBinding is a request to bind a node name.
type NodeKeyBinding struct {
	// Fingerprint identifies the key; an empty one frees the name. Previous is a
	// key that it may replace.
	Fingerprint, Previous string
	// Persistent is set if the agent stores its key. Any other key loses the name
	// to the next one once the agent has reported that it stopped.
	Persistent bool
}

// BindNodeKey binds a node name to a key, or returns a Conflict if another key
// has it. The caller has authorized the request.
func (c *Client) BindNodeKey(ctx context.Context, name string, b NodeKeyBinding) error {
	_, _, errs := c.commit(ctx, []op{func(t *tx) (outcome, error) {
		if record, ok := t.get(nodeKeyRecord(name)); ok {
			switch record.Meta().Annotations["key"] {
			case b.Fingerprint:
				return outcome{}, nil
			case "", b.Previous:
			default:
				if err := t.checkNameAbandoned(record); err != nil {
					return outcome{}, err
				}
			}
		}
		t.stageNodeKey(name, b)
		return outcome{}, nil
	}}, false)
	if errs != nil {
		return errs[0]
	}
	return nil
}

// checkNameAbandoned succeeds if the holder of a name never registered its Node,
// or has stopped and discarded its key.
func (t *tx) checkNameAbandoned(record object.Object) error {
	name := record.Name()
	remedy := fmt.Sprintf("if that node is gone for good, free the name with 'writ drain %s --lost --leave-volumes'", name)
	if node, registered := t.get(api.Node.Key("", name)); !registered {
		since, _ := time.Parse(time.RFC3339, record.Meta().Annotations["since"])
		if t.now.Sub(since) >= registrationTime {
			return nil
		}
		remedy = "if that agent failed to start, try again in a minute"
	} else if record.Meta().Annotations["persistent"] == "false" && hasReadyStatus(node, corev1.ConditionFalse) {
		return nil
	}
	e := apierrors.NewConflict(resourceOf(api.Node), name, nil)
	e.ErrStatus.Message = fmt.Sprintf("node name %q belongs to another agent's key; choose another name with --name or, %s", name, remedy)
	return e
}

// hasReadyStatus reports whether a Node's Ready condition has one of the statuses.
func hasReadyStatus(node object.Object, statuses ...corev1.ConditionStatus) bool {
	n, err := api.Decode[corev1.Node](node)
	return err == nil && slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && slices.Contains(statuses, c.Status)
	})
}

func (t *tx) stageNodeKey(name string, b NodeKeyBinding) {
	o, err := object.FromTree(map[string]any{
		"apiVersion": recordGroup + "/" + recordVersion, "kind": nodeKeyKind,
		"metadata": map[string]any{"name": name, "annotations": map[string]any{
			"key": b.Fingerprint, "persistent": strconv.FormatBool(b.Persistent), "since": t.now.Format(time.RFC3339),
		}},
	})
	if err == nil { // Strings always encode.
		t.stage(nodeKeyRecord(name), o)
	}
}

// retireNode frees a removed Node's addresses and name, which revokes its certificates.
func (t *tx) retireNode(uid string, tree map[string]any) {
	t.releaseNode(uid, tree)
	t.stageNodeKey(treeName(tree), NodeKeyBinding{})

	at := t.now.Add(time.Second).Format(time.RFC3339) // t.now is rounded down
	record, err := object.FromTree(map[string]any{
		"apiVersion": recordGroup + "/" + recordVersion, "kind": nodeRemovalRecord.Kind,
		"metadata": map[string]any{"name": nodeRemovalRecord.Name, "annotations": map[string]any{"at": at}},
	})
	if err == nil { // Strings always encode.
		t.stage(nodeRemovalRecord, record)
	}
}

var nodeRemovalRecord = object.Key{Group: recordGroup, Kind: "NodeRemoval", Name: "last"}

// ReadLastNodeRemoval returns when a Node was last deleted, or the zero time.
func (c *Client) ReadLastNodeRemoval() time.Time {
	record, ok := c.r.o.Store.View().Get(nodeRemovalRecord)
	if !ok {
		return time.Time{}
	}

	at, _ := time.Parse(time.RFC3339, record.Meta().Annotations["at"]) // retireNode wrote it
	return at
}
