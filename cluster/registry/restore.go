package registry

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// In a restored cluster, any node may have the data of claims that the backup lacks. A node
// is unverified until it is known to have none. While there is such a node, new claims are
// held by the write that creates them, so that none gets an empty volume first.

// restoreRecord names the unverified nodes. It exists only in a restored cluster.
var restoreRecord = object.Key{Group: recordGroup, Kind: "Restore", Name: "last"}

// RecordRestore marks all present and future nodes as unverified.
func (c *Client) RecordRestore(ctx context.Context) error {
	return c.commitUnverifiedNodes(ctx, func(t *tx) (nodes []string) {
		for o := range t.each("", api.Node.Kind, "") {
			nodes = append(nodes, o.Name())
		}
		return nodes
	})
}

// MarkNodeVerified records that a node has no data that the restored cluster does not know.
func (c *Client) MarkNodeVerified(ctx context.Context, node string) error {
	return c.commitUnverifiedNodes(ctx, func(t *tx) []string {
		nodes, _ := listUnverifiedNodes(t.get)
		return slices.DeleteFunc(nodes, func(name string) bool { return name == node })
	})
}

// ListUnverifiedNodes returns the nodes that may have data from after a restored backup.
// isRecorded is false before the first [Client.RecordRestore].
func (c *Client) ListUnverifiedNodes() (nodes []string, isRecorded bool) {
	return listUnverifiedNodes(c.r.o.Store.View().Get)
}

func listUnverifiedNodes(get func(object.Key) (object.Object, bool)) (nodes []string, isRecorded bool) {
	record, found := get(restoreRecord)
	if !found {
		return nil, false
	}

	for name := range strings.FieldsSeq(record.Meta().Annotations["unverified"]) {
		if _, exists := get(api.Node.Key("", name)); exists {
			nodes = append(nodes, name)
		}
	}
	return nodes, true
}

func (c *Client) commitUnverifiedNodes(ctx context.Context, list func(*tx) []string) error {
	stage := func(t *tx) (outcome, error) { return outcome{}, t.stageUnverifiedNodes(list(t)) }
	if _, _, errs := c.commit(ctx, []op{stage}, false); errs != nil {
		return errs[0]
	}
	return nil
}

func (t *tx) stageUnverifiedNodes(nodes []string) error {
	text, err := json.Marshal(metav1.PartialObjectMetadata{
		APIVersion: recordGroup + "/" + recordVersion, Kind: restoreRecord.Kind,
		Name: restoreRecord.Name, Annotations: map[string]string{"unverified": strings.Join(nodes, " ")},
	})
	if err != nil {
		return err
	}

	record, err := object.Parse(text)
	if err == nil {
		t.stage(restoreRecord, record)
	}
	return err
}

// recordJoinedNode marks a node that joins a restored cluster as unverified, and holds the
// claims that have no volume yet.
func (t *tx) recordJoinedNode(name string) error {
	nodes, isRecorded := listUnverifiedNodes(t.get)
	if !isRecorded {
		return nil
	}

	for _, o := range slices.Collect(t.each("", api.PersistentVolumeClaim.Kind, "")) {
		if err := t.holdUnboundClaim(o); err != nil {
			return err
		}
	}
	return t.stageUnverifiedNodes(append(nodes, name))
}

func (t *tx) holdUnboundClaim(o object.Object) error {
	claim, err := api.Decode[corev1.PersistentVolumeClaim](o)
	if err != nil || claim.Spec.VolumeName != "" {
		return err
	}

	tree := o.Tree()
	delete(metadata(tree), "resourceVersion")
	child(metadata(tree), "annotations")[api.AnnotationHeld] = api.HoldNotCompared

	held, err := object.FromTree(tree)
	if err == nil {
		t.stage(o.Key(), held)
	}
	return err
}
