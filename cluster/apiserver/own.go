package apiserver

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/rbac"
	"github.com/writ-dev/writ/cluster/registry"
)

// narrowNodeLists limits a node's lists to its own pods and their Grants.
func narrowNodeLists(i *requestInfo, node string) {
	field := map[string]string{"/pods": "spec.nodeName=", "writ.dev/grants": "spec.nodes="}[i.group+"/"+i.resource]
	if field != "" && (i.verb == "list" || i.verb == "watch") {
		i.query.Set("fieldSelector", narrowed(field+node, i.query.Get("fieldSelector")))
	}
}

// ownDependencies lets the token of a pod read what the pod's workload has
// declared, for which it needs no role. Everything else is not there: a list is
// narrowed, and one that is another's is not found. refusal is what the roles
// say; other requests are left to them.
func (s *Server) ownDependencies(ctx context.Context, c *call, refusal error) error {
	i := c.info
	if refusal == nil || i.group != api.Group || i.resource != api.DependencyKind.Resource || i.sub != "" {
		return refusal
	}
	namespace, _, _ := rbac.SplitAccount(c.user.Name)
	pods := c.user.Extra[extraPodName]
	if len(pods) != 1 || namespace != i.namespace {
		return refusal
	}
	w, ok := s.o.Registry.WorkloadOf(api.Pod.Key(i.namespace, pods[0]))
	if !ok {
		return refusal
	}
	own := "spec.consumer.kind=" + w.Kind + ",spec.consumer.name=" + w.Name
	switch i.verb {
	case "list", "watch":
		i.query.Set("fieldSelector", narrowed(own, i.query.Get("fieldSelector")))
	case "get":
		o := api.ListOptions{Namespace: i.namespace, FieldSelector: narrowed(own, named(i.name))}
		list, err := s.o.Registry.As(registry.System).List(ctx, api.DependencyKind, o)
		if err != nil {
			return err
		}
		if len(list.Items) == 0 {
			return apierrors.NewNotFound(api.DependencyKind.GVR().GroupResource(), i.name)
		}
	default:
		return refusal
	}
	c.record.decided(auth.Decision{Allowed: true, Reason: "a workload may read its own dependencies"})
	return nil
}
