package hold_test

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/internal/hold"
	"github.com/writ-dev/writ/cluster/registry"
)

// newReleaser has agents that report what their Node's label "agent" says.
func newReleaser(env controller.Env) (*controller.Controller, error) {
	reports := map[string]api.NodeHealth{
		"empty": {Volumes: []string{}},
		"data":  {Volumes: []string{"pvc-1"}, VolumeRecords: map[string]api.VolumeRecord{"pvc-1": {Namespace: "default", Claim: "db"}}},
	}

	return hold.NewClaimReleaser(env, env.Client.(*registry.Client), func(ctx context.Context) (agents []api.NodeHealth, _ error) {
		nodes, err := controller.List[corev1.Node](ctx, env.Client, api.Node, "")
		for _, node := range nodes {
			report := reports[node.Labels["agent"]]
			report.Name = node.Name
			agents = append(agents, report)
		}
		return agents, err
	})
}

func TestLaterClaimsWaitForUnverifiedNodes(t *testing.T) {
	const (
		hasData = "node n1 has data that may be newer; 'writ status' shows an administrator how to use it"
		isDown  = "node n1 has not listed its volumes; start or upgrade its agent, or delete the Node"
	)
	label := func(agent string) string { return "metadata: {labels: {agent: " + agent + "}}" }
	join := func(agent string) clustertest.Step { return clustertest.Create("Node/n1", label(agent)) }
	restored := func(ctx context.Context, c *registry.Client) error { return c.RecordRestore(ctx) }
	claim := clustertest.Create("PersistentVolumeClaim/db", "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}")
	wantHold := func(reason string) clustertest.Step {
		return clustertest.Steps(clustertest.Advance(5*time.Second), clustertest.Want("PersistentVolumeClaim", "held:"+heldPath, "held:"+reason))
	}

	clustertest.Cases{
		"never restored":            {join("down"), claim, wantHold("")},
		"known node":                {join("data"), restored, claim, wantHold(hasData)},
		"later node":                {restored, join("data"), claim, wantHold(hasData)},
		"node after the claim":      {restored, claim, join("data"), wantHold(hasData)},
		"node is gone":              {restored, join("down"), claim, wantHold(isDown), clustertest.Delete("Node/n1"), wantHold("")},
		"verified node fails later": {restored, join("empty"), clustertest.Patch("Node/n1", label("down")), claim, wantHold("")},
	}.Run(t, newReleaser)
}
