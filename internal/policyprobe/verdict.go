package policyprobe

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
)

// Verdict says whether a cluster enforces NetworkPolicies.
type Verdict int

const (
	// Unknown means that the probe found no evidence either way.
	Unknown Verdict = iota
	// Enforced means that both ingress and egress rules blocked a connection.
	Enforced
	// NotEnforced means that a connection succeeded although a policy denied it.
	NotEnforced
)

// String returns "enforced", "not enforced" or "unknown".
func (v Verdict) String() string {
	switch v {
	case Enforced:
		return "enforced"
	case NotEnforced:
		return "not enforced"
	}
	return "unknown"
}

// Result is the outcome of [Run].
type Result struct {
	Verdict Verdict
	// Reason says what was observed or what prevented a verdict. It is never empty.
	Reason string
}

// interpretExit translates the exit code of clientScript.
func interpretExit(exit *corev1.ContainerStateTerminated) Result {
	switch exit.ExitCode {
	case exitEnforced:
		return Result{Enforced, "ingress and egress rules blocked the connections that they deny"}
	case exitIngressOpen:
		return Result{NotEnforced, "an ingress rule did not block a connection that it denies"}
	case exitEgressOpen:
		return Result{NotEnforced, "an egress rule did not block a connection that it denies"}
	case exitBothOpen:
		return Result{NotEnforced, "neither ingress nor egress rules blocked the connections that they deny"}
	case exitControlFailed:
		return Result{Unknown, "the control connection between the probe pods failed, although both policies allow it"}
	}
	return Result{Unknown, "the client pod " + describeExit(exit)}
}

// checkServer fails unless the server still answers on all its ports. A connection
// to a port without a listener is no evidence of enforcement.
func (p *probe) checkServer(ctx context.Context) error {
	server, err := p.getPod(ctx, p.serverName)
	if err != nil {
		return fmt.Errorf("get pod %s: %w", p.serverName, err)
	}

	if !isServing(server) {
		return fmt.Errorf("pod %s stopped being ready during the probe", p.serverName)
	}
	return nil
}

// checkOtherPolicies fails if a policy from elsewhere selects one of pods. Policies
// are additive, so it may have allowed the connection that the probe's policy denies.
func (p *probe) checkOtherPolicies(ctx context.Context, pods ...*corev1.Pod) error {
	list, err := p.cluster.List(ctx, api.NetworkPolicy, api.ListOptions{Namespace: p.options.Namespace})
	if err != nil {
		return fmt.Errorf("a denied connection succeeded, but another policy may allow it: list NetworkPolicies: %w", err)
	}

	for _, item := range list.Items {
		if p.created[item.Key()] {
			continue
		}

		policy, err := api.Decode[networkingv1.NetworkPolicy](item)
		if err != nil {
			return err
		}
		if len(policy.Spec.Ingress)+len(policy.Spec.Egress) == 0 { // it allows nothing
			continue
		}

		selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector)
		if err != nil {
			return fmt.Errorf("parse selector of NetworkPolicy %s: %w", policy.Name, err)
		}

		for _, pod := range pods {
			if selector.Matches(labels.Set(pod.Labels)) {
				return fmt.Errorf("a denied connection succeeded, but NetworkPolicy %s also selects a probe pod and may allow it", policy.Name)
			}
		}
	}
	return nil
}
