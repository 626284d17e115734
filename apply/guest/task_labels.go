package guest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// gateNeverReady is a readiness gate that nothing sets.
const gateNeverReady = "writ-guest/never-ready"

// neighbours are the objects of a namespace that give a pod access or traffic by its labels.
type neighbours struct {
	// policyKeys are the labels by which NetworkPolicies that Writ did not generate select pods.
	policyKeys map[string]bool
	// generated are the policies that Writ did generate.
	generated []object.Object
	services  []*corev1.Service
	// areServicesUnknown says that the user may not list Services.
	areServicesUnknown bool
}

func readNeighbours(ctx context.Context, c *client.Client, namespace string, warn func(string)) (neighbours, error) {
	n := neighbours{policyKeys: map[string]bool{}}

	for _, kind := range []api.Kind{api.NetworkPolicy, lower.CiliumPolicyKind} {
		policies, err := c.List(ctx, kind, api.ListOptions{Namespace: namespace})
		switch {
		case err == nil:
			n.addPolicies(policies.Items)
		case apierrors.IsForbidden(err) && kind.Kind == api.NetworkPolicy.Kind:
			warn("you may not list NetworkPolicies, so the new pod may lack the access of the workload")
		case !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err):
			return n, err
		}
	}

	var err error
	n.services, err = controller.List[corev1.Service](ctx, c, api.Service, namespace)
	n.areServicesUnknown = apierrors.IsForbidden(err)
	if n.areServicesUnknown {
		return n, nil
	}
	return n, err
}

func (n *neighbours) addPolicies(policies []object.Object) {
	for _, o := range policies {
		if lower.IsPolicy(o) {
			n.generated = append(n.generated, o)
		} else if p, err := api.Decode[networkingv1.NetworkPolicy](o); err == nil {
			n.addPolicyKeys(p)
		}
	}
}

func (n *neighbours) addPolicyKeys(p *networkingv1.NetworkPolicy) {
	keys := listKeys(&p.Spec.PodSelector)
	for _, rule := range p.Spec.Ingress {
		for _, peer := range rule.From {
			keys = append(keys, listKeys(peer.PodSelector)...)
		}
	}

	for _, key := range keys {
		n.policyKeys[key] = true
	}
}

// listKeys returns the labels that a selector, which may be nil, refers to.
func listKeys(selector *metav1.LabelSelector) []string {
	if selector == nil {
		return nil
	}

	keys := slices.Collect(maps.Keys(selector.MatchLabels))
	for _, e := range selector.MatchExpressions {
		keys = append(keys, e.Key)
	}
	return keys
}

// selectLabels returns the labels of a task's pod. It lacks the labels of the workload's selector,
// so that no budget, autoscaler or monitor counts it as a replica, unless they give it access.
func (n *neighbours) selectLabels(workload object.Object, all map[string]string) labels.Set {
	counted := listKeys(api.WorkloadSelector(workload))

	kept := labels.Set{}
	for key, value := range all {
		_, isOfJob := api.JobLabels("", "")[key]
		isOfJob = isOfJob || key == batchv1.JobCompletionIndexAnnotation
		if !isOfJob && key != api.LabelAdopted && (n.policyKeys[key] || !slices.Contains(counted, key)) {
			kept[key] = value
		}
	}
	return kept
}

// withholdTraffic keeps a pod out of the endpoints of every Service that selects it.
func (n *neighbours) withholdTraffic(template *corev1.PodTemplateSpec) error {
	isSelected := n.areServicesUnknown
	for _, s := range n.services {
		if len(s.Spec.Selector) == 0 || !labels.SelectorFromSet(s.Spec.Selector).Matches(labels.Set(template.Labels)) {
			continue
		}
		if s.Spec.PublishNotReadyAddresses {
			return fmt.Errorf("the new pod would get traffic, because Service %s selects the pod's labels and publishes addresses that are not ready; use a running pod instead", s.Name)
		}
		isSelected = true
	}

	if isSelected {
		template.Spec.ReadinessGates = []corev1.PodReadinessGate{{ConditionType: gateNeverReady}}
	}
	return nil
}

// isSetByCluster reports whether an annotation of a pod or its template must not be copied.
func isSetByCluster(key string) bool {
	return admission.IsReservedKey(key) || strings.HasPrefix(key, "prometheus.io/")
}
