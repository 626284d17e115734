package run

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/wait"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
)

// A node whose agent is down keeps its last access rules and routes. A Run gives nodes
// a moment to confirm a change, and then reports them instead of failing.

// NodeLag reports that some nodes have not confirmed a change to access rules or
// routes.
type NodeLag struct {
	// Nodes holds the sorted names of those nodes. It is empty if the user is not
	// authorized to list Nodes and their Leases.
	Nodes []string

	// revision is the one that they have to confirm.
	revision uint64
}

// Refresh returns the nodes of l that are still behind, or nil if there are none. It
// returns l if that cannot be read.
func (l *NodeLag) Refresh(ctx context.Context, c api.Client) *NodeLag {
	if len(l.Nodes) == 0 {
		return l
	}

	rest := &NodeLag{revision: l.revision}
	for _, name := range l.Nodes {
		node, nodeErr := request.Get(ctx, c, api.Node.Key("", name))
		lease, leaseErr := request.Get(ctx, c, api.Lease.Key(corev1.NamespaceNodeLease, name))
		if nodeErr != nil || leaseErr != nil {
			return l
		}
		if node.IsZero() || lease.IsZero() {
			continue
		}

		if applied, _ := api.ReadAppliedRevision(lease.Meta().Annotations); applied < l.revision {
			rest.Nodes = append(rest.Nodes, name)
		}
	}

	if len(rest.Nodes) == 0 {
		return nil
	}
	return rest
}

// Describe returns a warning that names the nodes and suggests a fix.
func (l *NodeLag) Describe() string {
	subject, remedy := "a node has", "start its agent, or delete the Node once the machine is off"
	if len(l.Nodes) == 1 {
		subject = "node " + l.Nodes[0] + " has"
	} else if len(l.Nodes) > 1 {
		subject, remedy = "nodes "+strings.Join(l.Nodes, ", ")+" have", "start their agents, or delete each Node once its machine is off"
	}
	return subject + " not confirmed this change, so the old access rules and routes may still apply there; " + remedy
}

// audience is the nodes that must confirm a commit. They report it without waiting
// for their next heartbeat.
type audience struct {
	all   bool
	nodes []string
	// revision is that of the commit.
	revision uint64
	// lags says that a Dependency has not reached all its nodes.
	lags bool
}

func (r *session) awaitsNodes() bool {
	return !r.options.NoWait && r.plan.Target.ServesWritKinds()
}

// changesSpec reports whether a plan creates, deletes or alters more than the metadata of o.
func changesSpec(o plan.ObjectPlan) bool {
	return o.Action == plan.Create || o.Action == plan.Replace || o.Action == plan.Delete ||
		o.Action == plan.Update && slices.ContainsFunc(o.Changes, func(c plan.FieldChange) bool { return strings.HasPrefix(c.Path, ".spec") })
}

// changesProtections reports whether a plan alters the annotations of an Ingress, which
// say who may use it.
func changesProtections(o plan.ObjectPlan) bool {
	return slices.ContainsFunc(o.Changes, func(c plan.FieldChange) bool { return strings.HasPrefix(c.Path, ".metadata.annotations") })
}

// findAudience returns the nodes that have rules or routes which a commit of objects is about to replace.
func (r *session) findAudience(ctx context.Context, objects []plan.ObjectPlan) (a audience) {
	for _, o := range objects {
		switch {
		case !r.awaitsNodes() || o.Base == nil:
		case manifest.HasKind(o.Key, api.Ingress) && (changesSpec(o) || changesProtections(o)):
			return audience{all: true}
		case !changesSpec(o):
		case manifest.HasKind(o.Key, api.DependencyKind):
			stored, err := r.client.Get(ctx, o.Key)
			if err == nil {
				stored, err = r.client.Get(ctx, api.GrantKind.Key("", access.NameGrant(stored)))
			}
			if err != nil {
				r.warnOfUnreadNodes(err)
				continue
			}
			if grant, err := api.Decode[api.Grant](stored); err == nil {
				a.nodes = append(a.nodes, grant.Spec.Nodes...)
			}
		}
	}
	return a
}

// nodesStep waits briefly for the Run's audience, and adds the nodes that do not confirm
// to Result.Lag. It does not wait for nodes that are known to be behind or not ready.
type nodesStep struct {
	*session
	deadline time.Time
	pause    time.Duration
}

func (s *nodesStep) advance(ctx context.Context) (status, error) {
	a := s.audience
	if s.deadline.IsZero() {
		s.deadline = time.Now().Add(min(wait.NodePatience, s.options.Timeout))
		if a.lags { // every live node has sent a heartbeat since
			behind, _ := s.listNodesBehind(ctx, audience{all: true, revision: a.revision})
			s.recordLag(behind)
		}
	}
	if !a.all && len(a.nodes) == 0 {
		return passed, nil
	}

	behind, isAwaited := s.listNodesBehind(ctx, a)
	if isAwaited && time.Now().Before(s.deadline) {
		s.pause = growPause(s.pause)
		return waitFor(s.pause), nil
	}

	if len(behind) > 0 {
		s.recordLag(behind)
	}
	return passed, ctx.Err()
}

func (r *nodesStep) recordLag(nodes []string) {
	if r.result.Lag != nil {
		nodes = append(nodes, r.result.Lag.Nodes...)
	}
	slices.Sort(nodes)
	r.result.Lag = &NodeLag{Nodes: slices.Compact(nodes), revision: r.audience.revision}
}

// warnOfUnreadNodes takes the error of reading a Grant, a Lease or a Node.
func (r *session) warnOfUnreadNodes(err error) {
	if apierrors.IsNotFound(err) {
		return
	}

	cause := err.Error()
	if apierrors.IsForbidden(err) {
		cause = "that needs the rights to read Nodes, their Leases and Grants"
	}
	r.result.Warnings.Add("it is not verified that every node has dropped the old access rules and routes: " + cause)
}

// listNodesBehind warns, and leaves out a node, if it cannot read the Node or its Lease.
func (r *nodesStep) listNodesBehind(ctx context.Context, a audience) (behind []string, isAwaited bool) {
	ctx, cancel := context.WithTimeout(ctx, wait.NodePatience)
	defer cancel()
	leases, err := r.client.List(ctx, api.Lease, api.ListOptions{Namespace: corev1.NamespaceNodeLease})
	if err != nil {
		r.warnOfUnreadNodes(err)
		return nil, false
	}
	for _, lease := range leases.Items {
		name := lease.Name()
		applied, reports := api.ReadAppliedRevision(lease.Meta().Annotations)
		if !reports || applied >= a.revision || !a.all && !slices.Contains(a.nodes, name) {
			continue
		}
		stored, err := r.client.Get(ctx, api.Node.Key("", name))
		if err != nil {
			r.warnOfUnreadNodes(err)
			continue
		}
		if node, err := api.Decode[corev1.Node](stored); err == nil {
			behind = append(behind, name)
			isAwaited = isAwaited || affinity.IsReady(node) && (r.result.Lag == nil || !slices.Contains(r.result.Lag.Nodes, name))
		}
	}
	return behind, isAwaited
}
