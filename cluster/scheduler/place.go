package scheduler

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/writ-dev/writ/cluster/internal/binding"
	"github.com/writ-dev/writ/cluster/object"
)

// Pod is a pod and the object it was decoded from.
type Pod struct {
	Object object.Object
	*corev1.Pod
}

// Snapshot is the world that a round decides about.
type Snapshot struct {
	Nodes []*corev1.Node
	// Bound are all pods that name a node, those that have ended too: they
	// still hold their address.
	Bound []Pod
	// Budgets say which pods are better not preempted.
	Budgets []*policyv1.PodDisruptionBudget
	// Namespaces are matched by the namespaceSelector of pod affinity terms.
	Namespaces []*corev1.Namespace
	// Storage holds the Claims, Volumes and Classes.
	Storage binding.Objects
}

// Decision says where a pod goes, or why nowhere.
type Decision struct {
	Pod Pod
	// Node is empty when no node can take the pod.
	Node string
	// Nominated is the node that will, when Victims and what is going already have
	// left it. Until then its room is kept for the pod.
	Nominated string
	Victims   []Pod
	// Message explains a refusal: "0/2 nodes: 1 insufficient cpu, 1 not ready".
	Message string
	// Score is the chosen node's, from 0 to 1; for people who wonder.
	Score float64

	// bindings are written together with the pod.
	bindings []binding.Binding
}

// CheckFit fails unless all pods fit on the named node together, without preemption.
func CheckFit(s Snapshot, node string, pods []Pod) error {
	rooms := buildRooms(s)
	i := slices.IndexFunc(rooms, func(r *room) bool { return r.node.Name == node })
	if i < 0 {
		return fmt.Errorf("node %s does not exist", node)
	}

	storage := binding.NewIndex(s.Storage)
	for _, p := range pods {
		h := newHolder(p)
		h.terms = parseTerms(p.Pod, s.Namespaces)
		c, err := newCandidate(h, rooms, storage)
		if err != nil {
			return err
		}

		if why := rooms[i].refuse(c); len(why) > 0 {
			return fmt.Errorf("pod %s/%s cannot run on node %s: %s", p.Namespace, p.Name, node, why[0])
		}
		rooms[i].addHolder(h)
	}
	return nil
}

// buildRooms returns the nodes with their pods, sorted by name.
func buildRooms(s Snapshot) []*room {
	bound := map[string][]holder{}
	for _, p := range s.Bound {
		bound[p.Spec.NodeName] = append(bound[p.Spec.NodeName], newHolder(p))
	}
	var nodes []*room
	for _, n := range s.Nodes {
		nodes = append(nodes, newRoom(n, bound[n.Name], s.Namespaces))
	}
	slices.SortFunc(nodes, func(a, b *room) int { return strings.Compare(a.node.Name, b.node.Name) })
	return nodes
}

// placeAll is Place on nodes that are sorted by name and stand for s.Nodes and s.Bound.
// It changes the nodes that its decisions name.
func placeAll(nodes []*room, s Snapshot, waiting []Pod) []Decision {
	budgets, storage := newBudgets(s.Budgets), binding.NewIndex(s.Storage)
	out := make([]Decision, 0, len(waiting))
	for _, p := range waiting {
		h := newHolder(p)
		h.terms = parseTerms(p.Pod, s.Namespaces)
		c, err := newCandidate(h, nodes, storage)
		if err != nil {
			out = append(out, Decision{Pod: p, Message: err.Error()})
			continue
		}
		d := place(nodes, c)
		if d.Node == "" {
			preempt(nodes, budgets, c, &d)
		}
		for _, b := range d.bindings {
			storage.Assume(b)
		}
		out = append(out, d)
	}
	return out
}

func place(nodes []*room, c *candidate) Decision {
	d := Decision{Pod: c.Pod}
	var refusals []refusal
	fit := make([]*room, 0, len(nodes))
	for _, r := range nodes {
		if why := r.refuse(c); len(why) > 0 {
			refusals = append(refusals, why...)
			continue
		}
		fit = append(fit, r)
	}
	if len(fit) == 0 {
		d.Message = explain(len(nodes), refusals)
		return d
	}
	scores := c.scoreNodes(fit)
	d.Score = slices.Max(scores)
	// Nodes are sorted, so equal scores go to the first by name.
	best := fit[slices.Index(scores, d.Score)]
	d.Node = best.node.Name
	d.bindings, _ = c.volumes.findBindings(best.node)
	best.addHolder(c.holder)
	return d
}

// workload is what pods are spread by: their controller.
func workload(o object.Object) string {
	if c := o.Controller(); c != nil {
		return c.UID
	}
	return o.Meta().UID
}

// explain counts the refusals.
func explain(nodes int, refusals []refusal) string {
	if nodes == 0 {
		return "0/0 nodes: no node has joined the cluster"
	}
	counts := map[refusal]int{}
	var order []refusal
	for _, r := range refusals {
		if counts[r]++; counts[r] == 1 {
			order = append(order, r)
		}
	}
	slices.SortFunc(order, func(a, b refusal) int {
		if counts[a] != counts[b] {
			return counts[b] - counts[a]
		}
		return strings.Compare(string(a), string(b))
	})
	parts := make([]string, len(order))
	for i, r := range order {
		if parts[i] = string(r); nodes > 1 {
			parts[i] = fmt.Sprintf("%d %s", counts[r], r)
		}
	}
	return fmt.Sprintf("0/%d nodes: %s", nodes, strings.Join(parts, ", "))
}
