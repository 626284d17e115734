package api_test

import (
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

func TestEarlierReleaseRecordIsUpgraded(t *testing.T) {
	web, worker := api.Deployment.Key("shop", "web"), api.Deployment.Key("shop", "worker")
	stored := &api.Release{Spec: api.ReleaseSpec{
		PendingHooks: api.PendingRevision,
		Inventory:    []api.InventoryItem{{Namespace: "shop", Name: "web"}, {Namespace: "shop", Name: "worker"}},
		Canary:       &api.ReleaseCanary{Failure: web.String() + ": check readiness failed"},
	}}
	stored.Name = "shop"
	o, err := api.Encode(api.ReleaseKind, stored)
	if err != nil {
		t.Fatal(err)
	}

	spec, err := api.DecodeReleaseSpec(o)
	if err != nil {
		t.Fatal(err)
	}
	if !spec.Journal.Incomplete {
		t.Error("an unfinished apply without a journal counts as having written nothing")
	}
	if !spec.Canary.HasFailed(web) || spec.Canary.HasFailed(worker) {
		t.Errorf("the failed Deployment is %v, want %v", spec.Canary.Deployment, web)
	}
}
