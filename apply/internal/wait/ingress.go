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
	"github.com/writ-dev/writ/cluster/api"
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
	if rules, _ := protection.Read(in); rules.BasicAuth == nil && !api.RequestsCertificates(in) {
		return ready, nil
	}

	// On Kubernetes, other controllers act on these annotations.
	served, err := e.goal.ListKinds(ctx)
	if err != nil {
		return ready, err
	}
	if !slices.ContainsFunc(served, func(k api.Kind) bool { return k.GVK() == api.GrantKind.GVK() }) {
		return e.evaluateTLSSecrets(ctx, in, ready), nil
	}

	problem, err := protection.CheckPasswords(ctx, e.secrets, in)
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

// evaluateTLSSecrets reads the certificates that cert-manager has stored for an Ingress.
func (e *evaluator) evaluateTLSSecrets(ctx context.Context, in *networkingv1.Ingress, ready converge.Status) converge.Status {
	for _, entry := range api.ListRequestedTLS(in) {
		if entry.SecretName == "" || len(entry.Hosts) == 0 {
			return converge.Unverified(api.ExplainUnissuable("", "").Cause)
		}

		stored, err := request.Get(ctx, e.secrets, api.Secret.Key(in.Namespace, entry.SecretName))
		if err != nil {
			return converge.Unverified("its certificate could not be read: " + err.Error())
		}

		for _, host := range entry.Hosts {
			if !holdsCertificate(stored, host) {
				return converge.Unverified("the certificate for " + host + " is not issued yet; 'kubectl describe certificate " + entry.SecretName + "' shows its state")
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
