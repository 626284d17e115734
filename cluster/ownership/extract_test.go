package ownership

import (
	"reflect"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A newer Kubernetes sets defaults for fields that Writ's schema lacks.
func TestExtractAppliedToleratesUnknownFields(t *testing.T) {
	live, err := object.Parse([]byte(`{"apiVersion": "apps/v1", "kind": "Deployment",
		"metadata": {"name": "web", "namespace": "shop", "managedFields": [
			{"manager": "writ", "operation": "Apply", "apiVersion": "apps/v1", "fieldsType": "FieldsV1", "fieldsV1": {"f:spec": {"f:paused": {}}}},
			{"manager": "kubectl", "operation": "Update", "apiVersion": "apps/v1", "fieldsType": "FieldsV1", "fieldsV1": {"f:spec": {"f:replicas": {}}}}]},
		"spec": {"paused": true, "replicas": 3, "futurePolicy": "Default"},
		"status": {"futureReplicas": 1}}`))
	if err != nil {
		t.Fatal(err)
	}
	got, err := ExtractApplied(api.Deployment, live, api.ManagerApply)
	want := tree(t, `{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web", "namespace": "shop"}, "spec": {"paused": true}}`)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
