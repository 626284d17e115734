package scheduler_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/scheduler"
)

func ranked(t testing.TB, name, node, cpu string, priority int32) scheduler.Pod {
	p := pod(t, name, "", cpu, "")
	p.Spec.Priority, p.Spec.NodeName, p.Labels = &priority, node, map[string]string{"app": name}
	return p
}

// show writes a decision in a line: "node", or "(node: victims)" when room is made.
func show(d scheduler.Decision) string {
	if d.Node != "" {
		return d.Node
	}
	if d.Nominated == "" {
		return "-"
	}
	var names []string
	for _, v := range d.Victims {
		names = append(names, v.Name)
	}
	slices.Sort(names)
	return fmt.Sprintf("(%s: %s)", d.Nominated, strings.Join(names, " "))
}

func TestPreemption(t *testing.T) {
	never := corev1.PreemptNever
	budget := &policyv1.PodDisruptionBudget{Namespace: "default", Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "a"}}}}
	for _, c := range []struct {
		name           string
		bound, waiting []scheduler.Pod
		budgets        []*policyv1.PodDisruptionBudget
		edit           func(bound, waiting []scheduler.Pod)
		want           string
	}{
		{name: "equals stay", bound: []scheduler.Pod{ranked(t, "a", "n1", "4", 5)}, waiting: []scheduler.Pod{ranked(t, "p", "", "1", 5)}, want: "-"},
		{name: "the lower goes", bound: []scheduler.Pod{ranked(t, "a", "n1", "4", 4)}, waiting: []scheduler.Pod{ranked(t, "p", "", "1", 5)}, want: "(n1: a)"},
		{name: "unless it must not", bound: []scheduler.Pod{ranked(t, "a", "n1", "4", 4)}, waiting: []scheduler.Pod{ranked(t, "p", "", "1", 5)},
			edit: func(_, w []scheduler.Pod) { w[0].Spec.PreemptionPolicy = &never }, want: "-"},
		{name: "nothing is lost in vain", bound: []scheduler.Pod{ranked(t, "a", "n1", "1", 1), ranked(t, "b", "n1", "3", 9)}, waiting: []scheduler.Pod{ranked(t, "p", "", "2", 5)}, want: "-"},
		{name: "as few as do", bound: []scheduler.Pod{ranked(t, "a", "n1", "1", 1), ranked(t, "b", "n1", "2", 2), ranked(t, "c", "n1", "1", 3)}, waiting: []scheduler.Pod{ranked(t, "p", "", "1", 5)}, want: "(n1: a)"},
		{name: "the least important node", bound: []scheduler.Pod{ranked(t, "a", "n1", "4", 3), ranked(t, "b", "n2", "4", 2)}, waiting: []scheduler.Pod{ranked(t, "p", "", "1", 5)}, want: "(n2: b)"},
		{name: "a budget is respected", bound: []scheduler.Pod{ranked(t, "a", "n1", "4", 1), ranked(t, "b", "n2", "4", 2)}, waiting: []scheduler.Pod{ranked(t, "p", "", "1", 5)},
			budgets: []*policyv1.PodDisruptionBudget{budget}, want: "(n2: b)"},
		{name: "while there is another way", bound: []scheduler.Pod{ranked(t, "a", "n1", "4", 1)}, waiting: []scheduler.Pod{ranked(t, "p", "", "1", 5)},
			budgets: []*policyv1.PodDisruptionBudget{budget}, want: "(n1: a)"},
		{name: "room that is being made is kept", bound: []scheduler.Pod{ranked(t, "a", "n1", "3", 1)}, waiting: []scheduler.Pod{ranked(t, "p", "", "3", 5), ranked(t, "q", "", "1", 1)},
			edit: func(b, _ []scheduler.Pod) { b[0].DeletionTimestamp = &metav1.Time{} }, want: "(n1: ) -"},
		{name: "and no victim is asked twice", bound: []scheduler.Pod{ranked(t, "a", "n1", "2", 1), ranked(t, "b", "n1", "2", 2)},
			waiting: []scheduler.Pod{ranked(t, "p", "", "2", 5), ranked(t, "q", "", "2", 5), ranked(t, "r", "", "2", 5)}, want: "(n1: a) (n1: b) -"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.edit != nil {
				c.edit(c.bound, c.waiting)
			}
			s := scheduler.Snapshot{Bound: c.bound, Budgets: c.budgets, Nodes: []*corev1.Node{node("n1", "4", "4Gi", 10)}}
			if slices.ContainsFunc(c.bound, func(p scheduler.Pod) bool { return p.Spec.NodeName == "n2" }) {
				s.Nodes = append(s.Nodes, node("n2", "4", "4Gi", 10))
			}
			var got []string
			for _, d := range scheduler.Place(s, c.waiting) {
				got = append(got, show(d))
			}
			if text := strings.Join(got, " "); text != c.want {
				t.Errorf("got %s, want %s", text, c.want)
			}
		})
	}
}

// TestPreemptionSettles plays random clusters until nothing moves: victims go,
// others are placed. Pods of higher priority are never the ones that wait where
// lower ones run, and no node is overcommitted on the way.
func TestPreemptionSettles(t *testing.T) {
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 3))
		s := scheduler.Snapshot{}
		for i := range 1 + r.IntN(3) {
			s.Nodes = append(s.Nodes, node(fmt.Sprintf("n%d", i), "4", "4Gi", 20))
		}
		var waiting []scheduler.Pod
		for i := range 4 + r.IntN(16) {
			waiting = append(waiting, ranked(t, fmt.Sprint("p", i), "", fmt.Sprint(1+r.IntN(3)), int32(r.IntN(4))))
		}
		arrive := slices.Clone(waiting)
		waiting = nil
		for round := 0; ; round++ {
			if round > 200 {
				t.Fatalf("seed %d: it does not settle", seed)
			}
			if len(arrive) > 0 {
				waiting, arrive = append(waiting, arrive[0]), arrive[1:]
			}
			slices.SortStableFunc(waiting, func(a, b scheduler.Pod) int { return int(*b.Spec.Priority - *a.Spec.Priority) })
			moved := len(arrive) > 0
			var left []scheduler.Pod
			gone := map[string]bool{}
			for _, d := range scheduler.Place(s, waiting) {
				if d.Node != "" {
					d.Pod.Spec.NodeName = d.Node
					s.Bound = append(s.Bound, d.Pod)
					moved = true
					continue
				}
				left = append(left, d.Pod)
				for _, v := range d.Victims {
					if *v.Spec.Priority >= *d.Pod.Spec.Priority {
						t.Fatalf("seed %d: %s is preempted for its like", seed, v.Name)
					}
					gone[v.Name] = true
				}
			}
			overcommitted(t, s)
			s.Bound = slices.DeleteFunc(s.Bound, func(p scheduler.Pod) bool { return gone[p.Name] })
			if waiting = left; len(gone) == 0 && !moved {
				break
			}
		}
		for _, p := range waiting {
			for _, d := range scheduler.Place(scheduler.Snapshot{Nodes: s.Nodes, Bound: slices.DeleteFunc(slices.Clone(s.Bound), func(b scheduler.Pod) bool { return *b.Spec.Priority < *p.Spec.Priority })}, []scheduler.Pod{p}) {
				if d.Node != "" {
					t.Fatalf("seed %d: %s waits, and pods of lower priority have its room on %s", seed, p.Name, d.Node)
				}
			}
		}
	}
}

func overcommitted(t *testing.T, s scheduler.Snapshot) {
	t.Helper()
	used := map[string]int64{}
	for _, p := range s.Bound {
		if used[p.Spec.NodeName] += p.Spec.Containers[0].Resources.Requests.Cpu().MilliValue(); used[p.Spec.NodeName] > 4000 {
			t.Fatalf("%s is overcommitted", p.Spec.NodeName)
		}
	}
}
