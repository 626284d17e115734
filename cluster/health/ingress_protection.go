package health

import (
	"context"
	"maps"
	"slices"
	"time"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/protection"
)

// ServedIngress is an Ingress that Writ's cluster serves.
type ServedIngress struct {
	*networkingv1.Ingress
	// PasswordError says what is wrong with its Secret for basic authentication, if anything.
	PasswordError string
}

// readServedIngresses keeps all Ingresses, also when it cannot read a Secret.
func readServedIngresses(ctx context.Context, c api.Client, f *Facts) error {
	ingresses, err := controller.List[networkingv1.Ingress](ctx, c, api.Ingress, "")
	if err != nil || len(ingresses) == 0 {
		return err
	}
	classes, err := controller.List[networkingv1.IngressClass](ctx, c, api.IngressClass, "")
	if err != nil {
		return err
	}

	var lastErr error
	for _, in := range ingresses {
		if !api.IsIngressServed(in, classes) {
			continue
		}

		passwordError, err := protection.CheckPasswords(ctx, c, in)
		if err != nil {
			lastErr = err
		}
		f.ServedIngresses = append(f.ServedIngresses, ServedIngress{Ingress: in, PasswordError: passwordError})
	}
	return lastErr
}

// isRequested reports whether an Ingress asks for a Secret to be issued.
func isRequested(f Facts, s TLSSecret) bool {
	return slices.ContainsFunc(f.ServedIngresses, func(in ServedIngress) bool {
		namesSecret := slices.ContainsFunc(in.Spec.TLS, func(t networkingv1.IngressTLS) bool { return t.SecretName == s.Name })
		return in.Namespace == s.Namespace && namesSecret && api.RequestsCertificates(in.Ingress)
	})
}

func checkServedIngresses(r *Report, f Facts) {
	for _, in := range f.ServedIngresses {
		about := nameObject("Ingress", in.Namespace, in.Name)

		if _, problems := protection.Read(in.Ingress); len(problems) > 0 {
			r.report("IngressUnprotected", about, problems[0].Path+": "+problems[0].Message, problems[0].Hint)
		}
		if in.PasswordError != "" {
			r.report("IngressPasswordsInvalid", about, in.PasswordError, protection.HintPasswords)
		}

		if hosts := api.ListDeniedHosts(in.Ingress); len(hosts) > 0 {
			r.report("IngressRouteIgnored", about, "the owner of host "+hosts[0]+" does not share it", SuggestDescribe("ingress", in.Namespace, in.Name))
		} else if api.HasRouteConflict(in.Ingress) {
			r.report("IngressRouteIgnored", about, "an older Ingress or an earlier rule takes one of its routes", SuggestDescribe("ingress", in.Namespace, in.Name))
		}

		failures := api.ReadCertificateStatus(in.Ingress).Failures
		for _, secret := range slices.Sorted(maps.Keys(failures)) {
			failure := failures[secret]
			if !failure.RetryAt.IsZero() {
				failure.Cause += "; the next attempt is at " + failure.RetryAt.Format(time.RFC3339)
			}
			r.report("CertificateNotIssued", about, failure.Cause, failure.Remedy)
		}
	}
}
