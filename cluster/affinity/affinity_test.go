package affinity

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func TestRefuse(t *testing.T) {
	const only = `affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [ssd]}]}]}}}`
	for _, c := range []struct{ name, node, pod, want string }{
		{"nothing is said", ``, ``, ""},
		{"selector", ``, `nodeSelector: {disk: ssd}`, ""},
		{"other selector", ``, `nodeSelector: {disk: hdd}`, "not matching the nodeSelector"},
		{"affinity", ``, only, ""},
		{"other affinity", ``, `affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [m]}]}]}}}`, "not matching node affinity"},
		{"cordoned", `unschedulable: true`, ``, "unschedulable"},
		{"cordoned and tolerated", `unschedulable: true`, `tolerations: [{operator: Exists}]`, ""},
		{"tainted", `taints: [{key: for, value: db, effect: NoSchedule}]`, ``, "tainted for=db"},
		{"tolerated", `taints: [{key: for, value: db, effect: NoSchedule}]`, `tolerations: [{key: for, value: db}]`, ""},
		{"tolerated for another reason", `taints: [{key: for, value: db, effect: NoSchedule}]`, `tolerations: [{key: for, value: web}]`, "tainted for=db"},
	} {
		n := &corev1.Node{Name: "n", Labels: map[string]string{"disk": "ssd"}}
		p := &corev1.PodSpec{}
		if err := yaml.UnmarshalStrict([]byte(c.node), &n.Spec); err != nil {
			t.Fatal(err)
		}
		if err := yaml.UnmarshalStrict([]byte(c.pod), p); err != nil {
			t.Fatal(err)
		}
		if got := Refuse(n, p); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
		// Pinned to one node, a pod is for that alone.
		p.Affinity = Pin(p.Affinity, "n")
		if got := Refuse(n, p); got != c.want && c.name != "other affinity" || Pinned(p) != "n" {
			t.Errorf("%s, pinned to %q: %q, want %q", c.name, Pinned(p), got, c.want)
		}
		p.Affinity = Pin(p.Affinity, "m")
		if Refuse(n, p) == "" {
			t.Errorf("%s: pinned elsewhere, and taken", c.name)
		}
	}
}
