package wait

import (
	"cmp"
	"context"
	"crypto/tls"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/protection"
)

// evaluateIngress takes the status of an Ingress that is otherwise ready. DNS records and
// passwords may be set up only later, so their lack neither delays nor fails an apply.
func (e *evaluator) evaluateIngress(ctx context.Context, o object.Object, ready converge.Status) (converge.Status, error) {
	in, err := api.Decode[networkingv1.Ingress](o)
	if err != nil {
		return ready, nil
	}
	rules, _ := protection.Read(in)
	isPublished := len(in.Status.LoadBalancer.Ingress) > 0
	if isPublished && rules.BasicAuth == nil && !api.RequestsCertificates(in) {
		return ready, nil
	}

	served, err := e.goal.ListKinds(ctx)
	if err != nil {
		return ready, err
	}
	if !hasKind(served, api.GrantKind.Group, api.GrantKind.Kind) {
		return e.evaluateOnKubernetes(ctx, in, served, ready), nil
	}

	if !isPublished && e.expectsNode(ctx, in) {
		// A clock that is ahead must not prolong the wait.
		if due := in.CreationTimestamp.Add(NodePatience); time.Now().Before(due) && time.Until(due) < 2*NodePatience {
			e.recheckAt(due)
			return converge.Status{State: converge.Moving, Reason: "NoAddress", Message: "waiting for a node to publish it"}, nil
		}
		return converge.Unverified("no node has published it; 'writ status' says why"), nil
	}

	problem, err := protection.CheckPasswords(ctx, e.reader, in)
	switch {
	case err != nil:
		return converge.Unverified("its passwords could not be read: " + err.Error()), nil
	case problem != "":
		return converge.Unverified(problem + "; " + protection.HintPasswords), nil
	}

	if problem := explainMissingCertificate(in); problem != "" {
		return converge.Unverified(problem), nil
	}
	return ready, nil
}

func hasKind(served []api.Kind, group, kind string) bool {
	return slices.ContainsFunc(served, func(k api.Kind) bool { return k.Group == group && k.Kind == kind })
}

// expectsNode reports whether an agent of Writ's cluster is known to be due to publish an Ingress.
func (e *evaluator) expectsNode(ctx context.Context, in *networkingv1.Ingress) bool {
	nodes, _ := controller.List[corev1.Node](ctx, e.reader, api.Node, "") // a tenant may not list them
	hasAgent := func(n *corev1.Node) bool { return affinity.IsReady(n) && n.Status.NodeInfo.KubeletVersion != "" }
	if !slices.ContainsFunc(nodes, hasAgent) {
		return false
	}

	classes, err := controller.List[networkingv1.IngressClass](ctx, e.reader, api.IngressClass, "")
	return err == nil && api.IsIngressServed(in, classes)
}

// evaluateOnKubernetes looks for the class of an Ingress, and for the certificates that
// cert-manager has stored for it. Not every controller writes an address into the status.
func (e *evaluator) evaluateOnKubernetes(ctx context.Context, in *networkingv1.Ingress, served []api.Kind, ready converge.Status) converge.Status {
	if name := in.Spec.IngressClassName; name != nil && len(in.Status.LoadBalancer.Ingress) == 0 {
		if class, err := request.Get(ctx, e.reader, api.IngressClass.Key("", *name)); err == nil && class.IsZero() {
			return converge.Unverified("the cluster has no IngressClass " + *name)
		}
	}

	for _, entry := range api.ListRequestedTLS(in) {
		if entry.SecretName == "" || len(entry.Hosts) == 0 {
			return converge.Unverified(api.ExplainUnissuable("", "").Cause)
		}

		stored, err := request.Get(ctx, e.reader, api.Secret.Key(in.Namespace, entry.SecretName))
		if err != nil {
			return converge.Unverified("its certificate could not be read: " + err.Error())
		}

		cause := "'kubectl describe certificate " + entry.SecretName + "' shows its state"
		if !hasKind(served, "cert-manager.io", "Certificate") {
			cause = "the cluster has no cert-manager"
		}
		for _, host := range entry.Hosts {
			if !holdsCertificate(stored, host) {
				return converge.Unverified("the certificate for " + host + " is not issued yet; " + cause)
			}
		}
	}
	return ready
}

// holdsCertificate reports whether a Secret, which may be zero, has a certificate for a host that has not expired.
func holdsCertificate(stored object.Object, host string) bool {
	if stored.IsZero() {
		return false
	}
	secret, err := api.Decode[corev1.Secret](stored)
	if err != nil {
		return false
	}

	pair, err := tls.X509KeyPair(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey])
	if err != nil || time.Now().After(pair.Leaf.NotAfter) {
		return false
	}
	return slices.Contains(pair.Leaf.DNSNames, host) || pair.Leaf.VerifyHostname(host) == nil
}

func explainMissingCertificate(in *networkingv1.Ingress) string {
	status := api.ReadCertificateStatus(in)
	for _, entry := range api.ListRequestedTLS(in) {
		if failure, hasFailed := status.Failures[entry.SecretName]; hasFailed {
			return failure.Cause + "; " + failure.Remedy
		}

		for _, host := range entry.Hosts {
			if failure := api.ExplainUnissuable(entry.SecretName, host); !slices.Contains(status.Issued[entry.SecretName], host) {
				return cmp.Or(failure.Cause, "the certificate for "+host+" is not issued yet; 'writ get events' shows the outcome")
			}
		}
	}
	return ""
}
