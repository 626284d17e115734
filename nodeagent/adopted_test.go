package nodeagent

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
)

func TestRefusalsNameWhomPodActsFor(t *testing.T) {
	for _, c := range []struct{ owner, adopted, want string }{
		{"StatefulSet", "", "StatefulSet/db"}, {"StatefulSet", "true", "Pod/db-0"}, {"Database", "", "Pod/db-0"},
	} {
		p := &corev1.Pod{
			Name: "db-0", Labels: map[string]string{api.LabelAdopted: c.adopted},
			OwnerReferences: []metav1.OwnerReference{{Kind: c.owner, Name: "db", Controller: new(true)}}}
		if got := workload(nil, p); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
