package pod

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/cluster/api"
)

func TestBatchTierYields(t *testing.T) {
	amounts := corev1.ResourceList{"cpu": resource.MustParse("1"), "memory": resource.MustParse("1Gi")}
	guaranteed := corev1.ResourceRequirements{Requests: amounts, Limits: amounts}
	for tier, want := range map[string][3]int64{"": {1000, -997, 1000}, api.TierBatch: {0, 1000, 1000}} {
		p := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Resources: guaranteed}}}}
		p.Annotations = map[string]string{api.AnnotationTier: tier}
		c := convertResources(guaranteed, p, 8<<30)
		if got := [3]int64{sumPodResources(p).RequestMilliCPU, int64(c.OOMScoreAdj), c.MilliCPU}; got != want {
			t.Errorf("tier %q: weight, OOM score and CPU limit are %v, want %v", tier, got, want)
		}
	}
}
