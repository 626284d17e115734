package wait

import (
	"context"
	"maps"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// evaluateCertificates takes the status of an Ingress that is otherwise ready. DNS may point
// at the cluster only later, so a missing certificate neither delays nor fails an apply.
func (e *evaluator) evaluateCertificates(ctx context.Context, o object.Object, ready converge.Status) (converge.Status, error) {
	in, err := api.Decode[networkingv1.Ingress](o)
	if err != nil || !api.RequestsCertificates(in) {
		return ready, nil
	}

	// On Kubernetes, cert-manager reports in objects of its own.
	_, isWrit, err := e.goal.FindKind(ctx, api.GrantKind.Key("", ""))
	if err != nil || !isWrit {
		return ready, err
	}

	status := api.ReadCertificateStatus(in)
	for _, entry := range in.Spec.TLS {
		for _, host := range entry.Hosts {
			if !slices.Contains(status.Issued, host) && status.Failures[entry.SecretName].Cause == "" {
				return converge.Unverified("the certificate for " + host + " is not issued yet; see 'writ status'"), nil
			}
		}
	}

	if secrets := slices.Sorted(maps.Keys(status.Failures)); len(secrets) > 0 {
		failure := status.Failures[secrets[0]]
		return converge.Unverified(failure.Cause + "; " + failure.Remedy), nil
	}
	return ready, nil
}
