package issuance

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
)

// keyPair is an issued certificate chain and its key, in PEM.
type keyPair struct {
	chain, key []byte
	leaf       *x509.Certificate
}

// storeError is a failure to write a Secret.
type storeError struct{ error }

func isIssued(secret *corev1.Secret) bool { return secret.Labels[api.LabelIssued] == "true" }

// parseLeaf returns nil unless a Secret has a certificate and its key.
func parseLeaf(secret *corev1.Secret) *x509.Certificate {
	if secret == nil {
		return nil
	}

	pair, err := tls.X509KeyPair(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey])
	if err != nil {
		return nil
	}
	return pair.Leaf
}

// findRenewalTime leaves a third of the lifetime to repair a failed renewal.
func findRenewalTime(leaf *x509.Certificate) time.Time {
	return leaf.NotAfter.Add(-leaf.NotAfter.Sub(leaf.NotBefore) / 3)
}

// writeSecret stores a pair. With nil, it makes a dry run.
func (i *issuer) writeSecret(ctx context.Context, r *request, pair *keyPair) error {
	err := i.tryWriteSecret(ctx, r, pair)
	for apierrors.IsConflict(err) && ctx.Err() == nil {
		err = i.tryWriteSecret(ctx, r, pair)
	}

	if err != nil {
		return storeError{err}
	}
	return nil
}

func (i *issuer) tryWriteSecret(ctx context.Context, r *request, pair *keyPair) error {
	secret := &corev1.Secret{Type: corev1.SecretTypeTLS}
	secret.Namespace = r.secret.Namespace
	secret.Name = r.secret.Name
	write := controller.CreateOperation

	switch live, err := controller.Get[corev1.Secret](ctx, i.Client, r.secret); {
	case apierrors.IsNotFound(err):
	case err != nil:
		return err
	case !isIssued(live):
		return errors.New("someone else has created it")
	default:
		secret = live.DeepCopy()
		write = controller.UpdateOperation
	}

	isDryRun := pair == nil
	if isDryRun {
		pair = &keyPair{chain: []byte("placeholder"), key: []byte("placeholder")}
	}
	if secret.Data == nil {
		secret.Data = map[string][]byte{}
	}
	secret.Data[corev1.TLSCertKey] = pair.chain
	secret.Data[corev1.TLSPrivateKeyKey] = pair.key
	metav1.SetMetaDataLabel(&secret.ObjectMeta, api.LabelIssued, "true")
	metav1.SetMetaDataAnnotation(&secret.ObjectMeta, api.AnnotationAuthority, i.Authority.Directory)

	op, err := write(api.Secret, secret)
	if err != nil {
		return err
	}
	_, err = i.Client.Transact(ctx, api.Transaction{Operations: []api.Operation{op}, DryRun: isDryRun})
	return err
}

// copyRenamedSecret creates the Secret of a request from one that its Ingress has just stopped
// naming, so that a new name interrupts nothing. It returns nil if there is none, or if the
// write fails, which the order then reports.
func (i *issuer) copyRenamedSecret(ctx context.Context, r *request) *corev1.Secret {
	in := r.ingresses[0]
	for name, hosts := range api.ReadCertificateStatus(in).Issued {
		isStillNamed := slices.ContainsFunc(in.Spec.TLS, func(t networkingv1.IngressTLS) bool { return t.SecretName == name })
		if isStillNamed || !slices.ContainsFunc(r.hosts, func(host string) bool { return slices.Contains(hosts, host) }) {
			continue
		}

		old, err := controller.Get[corev1.Secret](ctx, i.Client, api.Secret.Key(in.Namespace, name))
		if err != nil || !isIssued(old) || old.Annotations[api.AnnotationAuthority] != i.Authority.Directory {
			continue
		}
		if i.writeSecret(ctx, r, &keyPair{chain: old.Data[corev1.TLSCertKey], key: old.Data[corev1.TLSPrivateKeyKey]}) == nil {
			return old
		}
	}
	return nil
}

func describeIssued(r *request, pair *keyPair) string {
	return fmt.Sprintf("Secret %s has a certificate for %s until %s", r.secret.Name, strings.Join(r.hosts, ", "), pair.leaf.NotAfter.UTC().Format(time.RFC3339))
}
