package controllers_test

import (
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/controllers/internal/disruption"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func TestDisruption(t *testing.T) {
	create := func(spec string) Step {
		return Steps(Create("PodDisruptionBudget/web", `spec: {selector: {matchLabels: {app: web}}, `+spec+`}`),
			Create("Pod/a", Pod), Create("Pod/b", Pod), Create("Pod/c", Pod), SetReady("Pod"))
	}
	want := func(status string) Step {
		return Want("PodDisruptionBudget", "{.status.currentHealthy}/{.status.expectedPods} allows {.status.disruptionsAllowed}", status)
	}
	Cases{
		"minAvailable":         {create(`minAvailable: 1`), want("3/3 allows 2")},
		"percentage rounds up": {create(`minAvailable: "50%"`), want("3/3 allows 1")},
		"unready pod":          {create(`maxUnavailable: 1`), want("3/3 allows 1"), Patch("Pod/a", `status: {conditions: null}`), want("2/3 allows 0")},
		"deleted pod":          {create(`minAvailable: 1`), Delete("Pod/a"), want("2/2 allows 1")},
		"finished pod":         {create(`minAvailable: 1`), Patch("Pod/a", `status: {phase: Succeeded}`), want("2/2 allows 1")},
		"relabeled pod":        {create(`minAvailable: 1`), Patch("Pod/a", `metadata: {labels: {app: other}}`), want("2/2 allows 1")},
		"disrupted pod": {
			create(`minAvailable: 1`), Patch("PodDisruptionBudget", `status: {disruptedPods: {a: "2000-01-01T00:00:00Z"}}`), want("2/3 allows 1"),
			Advance(2 * time.Minute), want("3/3 allows 2"),
		},
		"changed budget": {create(`minAvailable: 1`), Patch("PodDisruptionBudget", `spec: {minAvailable: 5}`), want("3/3 allows 0")},
	}.Run(t, disruption.New)
}
