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
	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/protection"
	"github.com/writ-dev/writ/render"
)

const (
	// routerPatience bounds the wait for a controller that need not report anything.
	routerPatience = 15 * time.Second
	// pollPeriod is for what no watch of the goal shows.
	pollPeriod = time.Second
)

// evaluateIngress takes the status of an Ingress that is otherwise ready. It is ready once a
// controller has accepted it and its certificates exist. Passwords may be set up only later.
func (e *evaluator) evaluateIngress(ctx context.Context, o object.Object, ready converge.Status) (converge.Status, error) {
	in, err := api.Decode[networkingv1.Ingress](o)
	if err != nil {
		return ready, nil
	}
	rules, _ := protection.Read(in)
	isPublished := len(in.Status.LoadBalancer.Ingress) > 0 && !api.HasRouteConflict(in)
	if isPublished && rules.BasicAuth == nil && len(in.Spec.TLS) == 0 && !api.RequestsCertificates(in) {
		return ready, nil
	}

	served, err := e.goal.ListKinds(ctx)
	if err != nil {
		return ready, err
	}
	source := facts.Connect(ctx, e.reader, e.goal.FindKind)
	source.IsWrit = hasKind(served, api.GrantKind.Group, api.GrantKind.Kind)
	router := facts.New(source, render.Facts{}).FindRouter(o, o)

	statuses := []converge.Status{ready}
	if !isPublished {
		statuses = append(statuses, e.evaluateAcceptance(ctx, in, router))
	}
	if router.Value.Name == api.IngressController {
		statuses = append(statuses, e.evaluatePasswords(ctx, in), evaluateIssuance(in))
	}
	if router.Value.ListenKey == "" && !(source.IsWrit && api.RequestsCertificates(in)) {
		statuses = append(statuses, e.evaluateCertificates(ctx, in, hasKind(served, "cert-manager.io", "Certificate")))
	}
	return converge.FindWorst(statuses), nil
}

// evaluateAcceptance is for an Ingress without an address. Like the others below, it returns the
// zero Status if nothing is wrong.
func (e *evaluator) evaluateAcceptance(ctx context.Context, in *networkingv1.Ingress, router facts.Fact[facts.Router]) converge.Status {
	c := router.Value
	patience, doubt := routerPatience, c.Name+" has not reported that it serves it"
	switch {
	case api.HasRouteConflict(in):
		patience, doubt = NodePatience, "an older Ingress takes one of its routes"
	case c.IsAbsent:
		return converge.Unverified(router.Unknown)
	case !router.IsKnown():
		patience, doubt = NodePatience, "no controller has reported that it serves it, and "+router.Unknown
	case c.Name == api.IngressController:
		patience, doubt = e.findNodePatience(ctx), "no node has published it; 'writ status' says why"
	case c.AcceptEvent != "" && e.hasEvent(ctx, in, c.AcceptEvent):
		return converge.Status{}
	}

	// A clock that is ahead must not prolong the wait.
	left := time.Until(in.CreationTimestamp.Add(patience))
	if !c.ReportsAddress && (left <= 0 || left > 2*patience) {
		return converge.Unverified(doubt)
	}
	e.recheckAt(time.Now().Add(pollPeriod))
	return converge.Status{State: converge.Moving, Reason: "NoAddress", Message: "waiting for its controller to give it an address"}
}

func (e *evaluator) hasEvent(ctx context.Context, in *networkingv1.Ingress, reason string) bool {
	selector := "involvedObject.uid=" + string(in.UID) + ",reason=" + reason
	events, err := e.reader.List(ctx, api.EventKind, api.ListOptions{Namespace: in.Namespace, FieldSelector: selector})
	return err == nil && len(events.Items) > 0
}

// findNodePatience returns zero unless an agent of Writ's cluster is known to be ready.
func (e *evaluator) findNodePatience(ctx context.Context) time.Duration {
	nodes, _ := controller.List[corev1.Node](ctx, e.reader, api.Node, "") // a tenant may not list them
	if slices.ContainsFunc(nodes, func(n *corev1.Node) bool { return affinity.IsReady(n) && n.Status.NodeInfo.KubeletVersion != "" }) {
		return NodePatience
	}
	return 0
}

func (e *evaluator) evaluatePasswords(ctx context.Context, in *networkingv1.Ingress) converge.Status {
	problem, err := protection.CheckPasswords(ctx, e.reader, in)
	switch {
	case err != nil:
		return converge.Unverified("its passwords could not be read: " + err.Error())
	case problem != "":
		return converge.Unverified(problem + "; " + protection.HintPasswords)
	}
	return converge.Status{}
}

func hasKind(served []api.Kind, group, kind string) bool {
	return slices.ContainsFunc(served, func(k api.Kind) bool { return k.Group == group && k.Kind == kind })
}

// evaluateCertificates reads the Secrets of an Ingress, which cert-manager may have yet to write.
func (e *evaluator) evaluateCertificates(ctx context.Context, in *networkingv1.Ingress, hasCertManager bool) converge.Status {
	isRequested := api.RequestsCertificates(in)
	isIncomplete := func(entry networkingv1.IngressTLS) bool { return entry.SecretName == "" || entry.Hosts[0] == "" }
	if slices.ContainsFunc(api.ListRequestedTLS(in), isIncomplete) {
		return converge.Unverified(api.ExplainUnissuable("", "").Cause)
	}

	var doubt converge.Status
	for _, entry := range in.Spec.TLS {
		if entry.SecretName == "" {
			continue // the controller has a default certificate
		}

		stored, err := request.Get(ctx, e.reader, api.Secret.Key(in.Namespace, entry.SecretName))
		i := slices.IndexFunc(entry.Hosts, func(host string) bool { return !holdsCertificate(stored, host) })
		switch {
		case err != nil:
			doubt = converge.Unverified("its certificate could not be read: " + err.Error())
		case i >= 0 && isRequested && hasCertManager:
			e.recheckAt(time.Now().Add(pollPeriod))
			return awaitCertificate(entry.Hosts[i], "'kubectl describe certificate "+entry.SecretName+"' shows its state")
		case stored.IsZero() && e.goal.AllowsSelfSigned:
			doubt = converge.Unverified("it has a self-signed certificate until Secret " + entry.SecretName + " exists")
		case stored.IsZero():
			e.recheckAt(time.Now().Add(pollPeriod))
			return converge.Status{State: converge.Stuck, Reason: reasonNoCertificate, Message: "Secret " + entry.SecretName + ", with its certificate, does not exist"}
		case i >= 0:
			doubt = converge.Unverified("Secret " + entry.SecretName + " has no valid certificate for " + entry.Hosts[i])
		}
	}
	return doubt
}

const reasonNoCertificate = "NoCertificate"

func awaitCertificate(host, advice string) converge.Status {
	return converge.Status{State: converge.Moving, Reason: reasonNoCertificate, Message: "waiting for the certificate for " + host + "; " + advice}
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

// evaluateIssuance reads the state of the certificates that Writ's cluster issues. A cluster that
// places no order, such as that of 'writ up', serves plain HTTP.
func evaluateIssuance(in *networkingv1.Ingress) converge.Status {
	status := api.ReadCertificateStatus(in)

	var doubt converge.Status
	for _, entry := range api.ListRequestedTLS(in) {
		for _, host := range entry.Hosts {
			failure := cmp.Or(status.Failures[entry.SecretName], api.ExplainUnissuable(entry.SecretName, host))
			switch isIssued := slices.Contains(status.Issued[entry.SecretName], host); {
			case !isIssued && failure.Cause == "":
				return awaitCertificate(host, "'writ get events' shows its state")
			case !isIssued && failure.Order != "":
				return converge.Status{State: converge.Stuck, Reason: reasonNoCertificate, Message: failure.Cause + "; " + failure.Remedy}
			case failure.Cause != "":
				doubt = converge.Unverified(failure.Cause + "; " + failure.Remedy)
			}
		}
	}
	return doubt
}
