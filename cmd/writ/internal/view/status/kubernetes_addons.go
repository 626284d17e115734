package status

import (
	"cmp"
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cmd/writ/internal/view/liveaccess"
)

// Addon is the state of the sync controller or the observer. Both are optional.
type Addon struct {
	// State is "ready", "not ready", "not installed" or "unknown".
	State   string `json:"state"`
	Message string `json:"message,omitempty"`
	// Coverage says for how long and on which nodes the observer has observed.
	Coverage []string `json:"coverage,omitempty"`
}

func (a Addon) describe() string { return joinMessage(a.State, a.Message) }

func (r *KubernetesReport) checkSync(ctx context.Context, c *client.Client) {
	sources, err := controller.List[api.Source](ctx, c, api.SourceKind, r.Namespace)
	isServed, discoveryErr := serves(ctx, c, api.SourceKind, err)
	if !isServed && discoveryErr == nil {
		r.Sync = Addon{State: stateNotInstalled}
		return
	}

	r.noteUnread(health.Addons, "Sources", err)
	r.Sync = r.checkAddon(ctx, c, api.Deployment, "writ-sync")
	for _, s := range sources {
		if failure := s.DescribeFailure(); failure != "" && !s.Spec.Suspend {
			remedy := fmt.Sprintf("run 'writ sync status %s -n %s'", s.Name, s.Namespace)
			r.AddProblem(health.Addons, codeSyncFailed, "Source "+s.Namespace+"/"+s.Name, failure, remedy)
		}
	}
}

// serves tells from the error of a list whether the cluster has a kind. Kubernetes checks
// the user's rights first, so a refusal says nothing.
func serves(ctx context.Context, c *client.Client, k api.Kind, listErr error) (bool, error) {
	if !apierrors.IsForbidden(listErr) {
		return !apierrors.IsNotFound(listErr), nil
	}

	served, err := c.Kinds(ctx)
	for _, s := range served {
		if s.Key("", "") == k.Key("", "") {
			return true, nil
		}
	}
	return false, err
}

func (r *KubernetesReport) checkObserver(ctx context.Context, c *client.Client, home string) {
	s, err := liveaccess.Read(ctx, c, r.Namespace, home)
	if err != nil {
		r.Observer = Addon{State: stateUnknown}
		r.noteUnread(health.Addons, "the observer and the Dependencies", err)
		return
	}

	r.checkEnforcement(s)
	r.checkDeclared(s)
	r.checkCutOffs(s)

	if !s.HasObserver {
		r.Observer = Addon{State: stateNotInstalled}
		return
	}

	r.Observer = r.checkAddon(ctx, c, api.DaemonSet, "writ-observer")
	var namespaces []string
	for _, coverage := range s.Coverage {
		namespaces = append(namespaces, coverage.Namespace)
	}
	for _, line := range s.DescribeCoverage(namespaces) {
		r.Observer.Coverage = append(r.Observer.Coverage, health.CleanText(line))
	}
}

// checkAddon counts the pods of an add-on whose CRD exists. It may be in any namespace.
func (r *KubernetesReport) checkAddon(ctx context.Context, c *client.Client, k api.Kind, name string) Addon {
	list, err := c.List(ctx, k, api.ListOptions{LabelSelector: "app.kubernetes.io/name=" + name})
	if err != nil {
		r.noteUnread(health.Addons, k.Kind+" "+name, err)
		return Addon{State: stateUnknown}
	}
	if len(list.Items) == 0 {
		return Addon{State: stateNotInstalled, Message: "the cluster has only its CRD"}
	}

	var ready, wanted int32
	for _, o := range list.Items {
		if d, err := api.Decode[appsv1.Deployment](o); err == nil && api.Deployment.Is(o) {
			ready += d.Status.ReadyReplicas
			wanted += *cmp.Or(d.Spec.Replicas, new(int32(1)))
		}
		if d, err := api.Decode[appsv1.DaemonSet](o); err == nil && api.DaemonSet.Is(o) {
			ready += d.Status.NumberReady
			wanted += d.Status.DesiredNumberScheduled
		}
	}

	a := Addon{State: stateReady, Message: fmt.Sprintf("%d of %d pods", ready, wanted)}
	if ready == 0 || ready < wanted {
		a.State = stateNotReady
		namespace := list.Items[0].Namespace()
		r.AddProblem(health.Addons, codeAddonNotReady, k.Kind+" "+namespace+"/"+name, a.Message+" are ready", health.SuggestDescribe(k.Kind, namespace, name))
	}
	return a
}
