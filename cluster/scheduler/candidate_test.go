package scheduler_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/scheduler"
)

func TestPlaceWithConstraints(t *testing.T) {
	const web, db, selectWeb = "labels: {app: web}", "labels: {app: db}", "labelSelector: {matchLabels: {app: web}}"
	require := func(kind, key, more string) string {
		return fmt.Sprintf("affinity: {%s: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: %s, %s, %s}]}}", kind, key, selectWeb, more)
	}
	prefer := func(kind string) string {
		return fmt.Sprintf("affinity: {%s: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: {topologyKey: zone, %s}}]}}", kind, selectWeb)
	}
	spread := func(when, more string) string {
		return fmt.Sprintf("topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: %s, %s, %s}]", when, selectWeb, more)
	}
	near, apart, even := require("podAffinity", "name", ""), require("podAntiAffinity", "zone", ""), spread("DoNotSchedule", "")
	const east, unmatched = "nodeSelector: {zone: east}, ", "0/3 nodes: 3 not matching pod affinity (app=web)"
	type pods [][2]string // metadata and spec of p0, p1, ...
	// Nodes a and b are in zone east, c is in zone west.
	for _, c := range []struct {
		name  string
		taint corev1.TaintEffect // of node a
		pods  pods
		want  string
	}{
		{"affinity", "", pods{{web, "nodeName: b"}, {db, near}}, "b"},
		{"affinity without a match", "", pods{{db, near}}, unmatched},
		{"affinity to itself", "", pods{{web, near}, {web, near}}, "a a"},
		{"missing topology label", "", pods{{web, require("podAffinity", "rack", "")}}, "0/3 nodes: 3 missing label rack required by pod affinity"},
		{"other namespace", "", pods{{web + ", namespace: shop", "nodeName: b"}, {db, near}}, unmatched},
		{"namespaces", "", pods{{web + ", namespace: shop", "nodeName: b"}, {db, require("podAffinity", "name", "namespaces: [shop]")}}, "b"},
		{"namespaceSelector", "", pods{{web, "nodeName: a"}, {web + ", namespace: shop", "nodeName: b"}, {db, require("podAffinity", "name", "namespaceSelector: {matchLabels: {team: x}}")}}, "b"},
		{"matchLabelKeys", "", pods{{"labels: {app: web, v: v1}", "nodeName: a"}, {"labels: {app: web, v: v2}", "nodeName: c"}, {"labels: {v: v2}", require("podAffinity", "name", "matchLabelKeys: [v]")}}, "c"},
		{"anti-affinity in one batch", "", pods{{web, apart}, {web, apart}, {web, apart}}, "a c 0/3 nodes: 3 not matching pod anti-affinity"},
		{"symmetric anti-affinity", "", pods{{db, apart}, {web, ""}}, "a c"},
		{"preferred affinity", "", pods{{web, "nodeName: c"}, {db, prefer("podAffinity")}}, "c"},
		{"symmetric preferred anti-affinity", "", pods{{db, prefer("podAntiAffinity")}, {web, ""}}, "a c"},
		{"preferred node affinity", "", pods{{web, "affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: name, operator: In, values: [b]}]}}]}}"}}, "b"},
		{"spread", "", pods{{web, even}, {web, even}, {web, even}, {web, even}}, "a c b c"},
		{"spread over selected nodes", "", pods{{web, east + even}, {web, east + even}}, "a b"},
		{"minDomains", "", pods{{web, "nodeName: a"}, {web, "nodeName: c"}, {web, spread("DoNotSchedule", "minDomains: 3")}}, "0/3 nodes: 3 not matching topology spread constraints (maxSkew 1 over zone)"},
		{"ScheduleAnyway", "", pods{{web, "nodeName: a"}, {web, spread("ScheduleAnyway", "")}}, "c"},
		{"NoExecute", corev1.TaintEffectNoExecute, pods{{web, ""}, {web, "tolerations: [{operator: Exists}]"}}, "b a"},
		{"PreferNoSchedule", corev1.TaintEffectPreferNoSchedule, pods{{web, ""}, {web, "nodeSelector: {name: a}"}}, "b a"},
		{"sidecar requests", "", pods{{web, "containers: [{resources: {requests: {cpu: 3}}}], initContainers: [{restartPolicy: Always, resources: {requests: {cpu: 2}}}]"}}, "0/3 nodes: 3 insufficient cpu"},
		{"preemption for anti-affinity", "", pods{{db, "nodeName: b"}, {web, "nodeName: b"}, {db, "priority: 9, " + east + apart}, {web, ""}}, "b-p1 c"},
		{"no preemption of the affinity target", "", pods{{web, "nodeName: a, overhead: {cpu: 4}"}, {db, "priority: 9, overhead: {cpu: 1}, " + near}}, "0/3 nodes: 2 not matching pod affinity (app=web), 1 insufficient cpu"},
		{"preemption for spread", "", pods{{web, "nodeName: a"}, {db, "nodeName: c, priority: 9, overhead: {cpu: 4}"}, {web, "priority: 9, overhead: {cpu: 1}, " + even}}, "a-p0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := zonedSnapshot(c.taint)
			var waiting []scheduler.Pod
			for i, text := range c.pods {
				p := pod(t, fmt.Sprint("p", i), "", "", "")
				if err := yaml.UnmarshalStrict(fmt.Appendf(nil, "{metadata: {%s}, spec: {%s}}", text[0], text[1]), p.Pod); err != nil {
					t.Fatal(err)
				}
				if p.Spec.NodeName != "" {
					s.Bound = append(s.Bound, p)
				} else {
					waiting = append(waiting, p)
				}
			}
			if got := summarize(scheduler.Place(s, waiting)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func zonedSnapshot(taint corev1.TaintEffect) scheduler.Snapshot {
	s := scheduler.Snapshot{Namespaces: []*corev1.Namespace{{Name: "shop", Labels: map[string]string{"team": "x"}}}}
	for name, zone := range map[string]string{"a": "east", "b": "east", "c": "west"} {
		n := node(name, "4", "4Gi", 10)
		n.Labels["zone"] = zone
		if name == "a" && taint != "" {
			n.Spec.Taints = []corev1.Taint{{Key: "k", Effect: taint}}
		}
		s.Nodes = append(s.Nodes, n)
	}
	return s
}

// summarize gives each decision as "node", "node-victim" or its message.
func summarize(decisions []scheduler.Decision) string {
	var out []string
	for _, d := range decisions {
		text := d.Node + d.Nominated
		for _, v := range d.Victims {
			text += "-" + v.Name
		}
		if text == "" {
			text = d.Message
		}
		out = append(out, text)
	}
	return strings.Join(out, " ")
}
