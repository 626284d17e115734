package issuance

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// maxHosts is the most names that public authorities put into one certificate.
const maxHosts = 100

// request is one Secret that Ingresses want to have issued.
type request struct {
	secret    object.Key
	ingresses []*networkingv1.Ingress
	// hosts are sorted, and have only those that may be ordered. rejections say why an
	// Ingress has others.
	hosts      []string
	rejections map[*networkingv1.Ingress]api.CertificateFailure

	// isManaged says that Writ has issued the Secret, or is about to.
	isManaged bool
	// isBlocked says that nothing may be ordered.
	isBlocked bool
	// order is a digest of what would be ordered, and dueAt is when.
	order string
	dueAt time.Time
	// leaf is the stored certificate, or nil.
	leaf    *x509.Certificate
	failure api.CertificateFailure
}

// listRequests takes the Ingresses of one namespace.
func (i *issuer) listRequests(ctx context.Context, ingresses []*networkingv1.Ingress) ([]*request, error) {
	classes, err := controller.List[networkingv1.IngressClass](ctx, i.Client, api.IngressClass, "")
	if err != nil {
		return nil, err
	}

	var requests []*request
	bySecret := map[string]*request{}
	for _, in := range ingresses {
		if !api.IsIngressServed(in, classes) || in.DeletionTimestamp != nil {
			continue
		}

		for _, entry := range api.ListRequestedTLS(in) {
			r := bySecret[entry.SecretName]
			if r == nil {
				r = &request{secret: api.Secret.Key(in.Namespace, entry.SecretName), rejections: map[*networkingv1.Ingress]api.CertificateFailure{}}
				bySecret[entry.SecretName] = r
				requests = append(requests, r)
			}
			r.ingresses = append(r.ingresses, in)
			i.addHosts(r, in, entry.Hosts)
		}
	}

	for _, r := range requests {
		if err := i.schedule(ctx, r); err != nil {
			return nil, err
		}
	}
	return requests, nil
}

func (i *issuer) addHosts(r *request, in *networkingv1.Ingress, hosts []string) {
	reject := func(cause, remedy string) {
		r.rejections[in] = api.CertificateFailure{Cause: cause, Remedy: remedy}
	}

	for _, host := range hosts {
		switch unissuable := api.ExplainUnissuable(r.secret.Name, host); {
		case slices.Contains(r.hosts, host):
		case unissuable.Cause != "":
			r.rejections[in] = unissuable
		case len(r.hosts) == maxHosts:
			reject(fmt.Sprintf("Secret %s would have more than %d hosts", r.secret.Name, maxHosts), "spread them over several Secrets")
		case i.FindHostOwner(host) != in.Namespace:
			reject("host "+host+" belongs to another namespace", "remove it from spec.tls: its owner's certificate serves it")
		default:
			r.hosts = append(r.hosts, host)
		}
	}
	slices.Sort(r.hosts)
}

// schedule compares a request with its Secret, and decides whether and when to order.
func (i *issuer) schedule(ctx context.Context, r *request) error {
	var secret *corev1.Secret
	if r.secret.Name != "" {
		var err error
		secret, err = controller.Get[corev1.Secret](ctx, i.Client, r.secret)
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	if secret == nil && len(r.hosts) > 0 {
		secret = i.copyRenamedSecret(ctx, r)
	}

	r.leaf = parseLeaf(secret)
	isForeign := secret != nil && !isIssued(secret)
	hasAuthority := i.Authority.Directory != ""
	r.isBlocked = isForeign || !hasAuthority
	r.isManaged = !isForeign && (hasAuthority || secret != nil)

	switch {
	case !hasAuthority && (isForeign || r.secret.Name == ""):
		clear(r.rejections) // the annotation is for another cluster
	case !hasAuthority:
		clear(r.rejections)
		r.failure.Cause = "Secret " + r.secret.Name + " is not issued or renewed, because the leader has no ACME authority"
		r.failure.Remedy = "have an administrator start all servers with --acme-directory; under writ up, use HTTP"
	case isForeign:
		r.failure.Cause = "Secret " + r.secret.Name + " is not renewed, because Writ did not issue it"
		r.failure.Remedy = fmt.Sprintf("remove the issuer, or hand the Secret over with 'kubectl -n %s label secret %s %s=true'", r.secret.Namespace, r.secret.Name, api.LabelIssued)
	default:
		r.scheduleOrder(secret, i.Authority.Directory, i.Now())
	}
	return nil
}

// scheduleOrder takes a nil Secret if there is none yet.
func (r *request) scheduleOrder(secret *corev1.Secret, directory string, now time.Time) {
	lacksHost := slices.ContainsFunc(r.hosts, func(host string) bool { return !r.isIssuedFor(host, now) })
	if r.leaf != nil && !lacksHost && secret.Annotations[api.AnnotationAuthority] == directory {
		r.dueAt = findRenewalTime(r.leaf)
	}
	if r.dueAt.After(now) {
		return
	}

	digest := sha256.Sum256([]byte(directory + "\n" + strings.Join(r.hosts, "\n")))
	r.order = hex.EncodeToString(digest[:8])
	if slices.ContainsFunc(r.ingresses, asksForRetry) {
		return
	}

	for _, in := range r.ingresses {
		if earlier := api.ReadCertificateStatus(in).Failures[r.secret.Name]; earlier.Order == r.order {
			r.failure = earlier
			r.dueAt = earlier.RetryAt
		}
	}
}

func asksForRetry(in *networkingv1.Ingress) bool {
	_, isSet := in.Annotations[api.AnnotationRetryCertificate]
	return isSet
}

// isIssuedFor reports whether the stored certificate serves a host, which may be a wildcard.
func (r *request) isIssuedFor(host string, now time.Time) bool {
	if r.leaf == nil || now.After(r.leaf.NotAfter) {
		return false
	}
	return slices.Contains(r.leaf.DNSNames, host) || r.leaf.VerifyHostname(host) == nil
}

// listIssued returns the hosts of an Ingress that the stored certificate serves.
func (r *request) listIssued(in *networkingv1.Ingress, now time.Time) (hosts []string) {
	for _, entry := range in.Spec.TLS {
		for _, host := range entry.Hosts {
			if entry.SecretName == r.secret.Name && r.isIssuedFor(host, now) {
				hosts = append(hosts, host)
			}
		}
	}
	return hosts
}

func (r *request) findFailure(in *networkingv1.Ingress) api.CertificateFailure {
	return cmp.Or(r.failure, r.rejections[in])
}

// recordFailure sets the time of the next attempt. The delay grows, but leaves several
// attempts before the stored certificate expires.
func (r *request) recordFailure(e explanation, now time.Time) {
	const (
		maxDelay = time.Hour
		growth   = 4
	)

	delay := e.firstDelay
	for range r.failure.Attempts {
		delay = min(growth*delay, maxDelay)
	}
	if r.leaf != nil && now.Before(r.leaf.NotAfter) {
		delay = min(delay, max(r.leaf.NotAfter.Sub(now)/growth, transientDelay))
	}

	r.failure = api.CertificateFailure{
		Cause:    "Secret " + r.secret.Name + " was not issued: " + e.cause,
		Remedy:   e.remedy,
		Order:    r.order,
		Attempts: r.failure.Attempts + 1,
		RetryAt:  now.Add(max(delay, e.retryAfter)).UTC().Round(time.Second),
	}
}
