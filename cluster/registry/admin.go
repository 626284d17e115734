package registry

import (
	"context"

	"github.com/writ-dev/writ/cluster/object"
)

// adminRecord holds the generation of the administrator's certificates. It does not
// exist until they are first rotated.
var adminRecord = object.Key{Group: recordGroup, Kind: "AdminGeneration", Name: "current"}

// AdminGeneration returns the generation that an administrator's certificate must
// have. It is empty until the first [Client.RotateAdmin].
func (c *Client) AdminGeneration() string {
	record, found := c.r.o.Store.View().Get(adminRecord)
	if !found {
		return ""
	}
	return record.Meta().Annotations["generation"]
}

// RotateAdmin revokes all administrator's certificates by starting a new generation.
// The caller has authorized the request.
func (c *Client) RotateAdmin(ctx context.Context) error {
	// A counter would repeat its values after a restore.
	record, err := object.FromTree(map[string]any{
		"apiVersion": recordGroup + "/" + recordVersion,
		"kind":       adminRecord.Kind,
		"metadata":   map[string]any{"name": adminRecord.Name, "annotations": map[string]any{"generation": newUID()}},
	})
	if err != nil {
		return err
	}

	stage := func(t *tx) (outcome, error) {
		t.stage(adminRecord, record)
		return outcome{}, nil
	}
	if _, _, errs := c.commit(ctx, []op{stage}, false); errs != nil {
		return errs[0]
	}
	return nil
}
