package converge

import (
	"cmp"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// HasStatus reports whether an object can exist without being ready.
func HasStatus(k object.Key) bool {
	kind, builtIn := api.Lookup(k.Group, k.Kind)
	return !builtIn || kind.Status
}

// computeKstatus evaluates o with kstatus. It does not decode the spec, which is
// large for CRDs and which kstatus reads only for workloads and Services.
func computeKstatus(o object.Object) (Status, error) {
	if !HasStatus(o.Key()) {
		return Status{State: Done}, nil
	}
	var fields struct {
		Status any `json:"status"`
	}
	if err := json.Unmarshal(o.JSON(), &fields); err != nil {
		return Status{}, err
	}
	status, _ := fields.Status.(map[string]any)
	if _, ok := status["observedGeneration"].(int64); !ok {
		delete(status, "observedGeneration") // some controllers store a hash there
	}
	u := &unstructured.Unstructured{Object: map[string]any{"apiVersion": o.APIVersion(), "kind": o.Kind(), "status": status}}
	u.SetGeneration(o.Meta().Generation)
	result, err := kstatus.Compute(u)
	if err != nil {
		return Unverified("its status has no standard conditions"), nil
	}
	reason := ""
	if len(result.Conditions) > 0 {
		reason = result.Conditions[0].Reason
	}
	switch result.Status {
	case kstatus.CurrentStatus:
		if isBuiltIn(o) {
			return Status{Done, "", "ready"}, nil
		}
		return verifyCurrent(status, o.Meta().Generation, o.Meta().Annotations[api.AnnotationReadyCondition]), nil
	case kstatus.FailedStatus: // its controller may still recover
		return Status{Stuck, reason, cmp.Or(result.Message, "is stalled")}, nil
	}
	return Status{Moving, reason, cmp.Or(result.Message, reason, "its status is not ready, and gives no reason")}, nil
}
