package apply_test

import (
	"fmt"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func TestEndOfEnforcementIsNoMassDeletion(t *testing.T) {
	plan := &apply.Plan{Held: 21, Objects: []apply.ObjectPlan{{Key: api.Deployment.Key("d", "web"), Action: apply.Unchanged}}}
	for i := range 20 {
		policy, err := object.Parse(fmt.Appendf(nil, `{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
			"metadata": {"namespace": "d", "name": "writ-egress-%d", "labels": {"writ.dev/release": "r"}}}`, i))
		if err != nil {
			t.Fatal(err)
		}
		plan.Objects = append(plan.Objects, apply.ObjectPlan{Key: policy.Key(), Action: apply.Delete, Base: &apply.Base{Object: policy}})
	}

	if risks := plan.ListRisks(); len(risks) > 0 {
		t.Errorf("got the risks %+v", risks)
	}
	if n := plan.CountDestroyed(); n != 20 {
		t.Errorf("the limit of a Source counts %d of the 20 policies", n)
	}
}
