package wait

import (
	"cmp"
	"context"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/apply/converge"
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
	_, isWrit, err := e.goal.FindKind(ctx, api.GrantKind.Key("", ""))
	if err != nil || !isWrit {
		return ready, err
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
