package api

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
)

const (
	// AnnotationCertificates on an Ingress holds its [CertificateStatus] as JSON. Only the
	// control plane can set it.
	AnnotationCertificates = "writ.dev/certificates"
	// AnnotationRetryCertificate on an Ingress repeats its failed orders at once. The
	// control plane then removes it.
	AnnotationRetryCertificate = "writ.dev/retry-certificate"
	// LabelIssued, set to "true", marks a TLS Secret that the control plane may replace.
	LabelIssued = "writ.dev/issued"
	// AnnotationAuthority on such a Secret is the ACME directory that issued its certificate.
	AnnotationAuthority = "writ.dev/authority"
	// ChallengePath is where an ACME authority expects the answer for a token.
	ChallengePath = "/.well-known/acme-challenge/"
)

// CertificateStatus is the state of the automatic certificates of an Ingress.
type CertificateStatus struct {
	// Thumbprint identifies the cluster's ACME account. It is public.
	Thumbprint string `json:"thumbprint,omitempty"`
	// Hosts are those whose challenges the nodes answer with Thumbprint.
	Hosts []string `json:"hosts,omitempty"`
	// Issued has the hosts that a certificate serves which has not expired, by Secret name.
	Issued map[string][]string `json:"issued,omitempty"`
	// Failures has the certificates that could not be issued or renewed, by Secret name.
	Failures map[string]CertificateFailure `json:"failures,omitempty"`
}

// CertificateFailure says why a certificate was not issued.
type CertificateFailure struct {
	// Cause says what went wrong.
	Cause string `json:"cause"`
	// Remedy says what to do about it.
	Remedy string `json:"remedy"`
	// Order is a digest of what was ordered. It is empty if no order was placed.
	Order string `json:"order,omitempty"`
	// Attempts counts the consecutive failures of Order.
	Attempts int `json:"attempts,omitempty"`
	// RetryAt is the time of the next attempt.
	RetryAt time.Time `json:"retryAt,omitzero"`
}

// RequestsCertificates reports whether an Ingress asks for its TLS Secrets to be issued,
// with one of the annotations that cert-manager reads.
func RequestsCertificates(in *networkingv1.Ingress) bool {
	namesIssuer := in.Annotations["cert-manager.io/cluster-issuer"] != "" || in.Annotations["cert-manager.io/issuer"] != ""
	return namesIssuer || in.Annotations["kubernetes.io/tls-acme"] == "true"
}

// ExplainUnissuable says why no authority can issue a host's certificate into a Secret. It
// returns the zero value if one may. Either name is empty if the Ingress lacks it.
func ExplainUnissuable(secret, host string) CertificateFailure {
	switch {
	case secret == "" || host == "":
		return CertificateFailure{Cause: "it asks for a certificate, but spec.tls lacks the hosts or the secretName", Remedy: "add both"}
	case strings.HasPrefix(host, "*."):
		return CertificateFailure{
			Cause:  "the wildcard " + host + " cannot be proven over HTTP",
			Remedy: "list each host, or store a wildcard certificate in a Secret of your own",
		}
	}
	return CertificateFailure{}
}

// ListRequestedTLS returns the TLS entries of an Ingress that [RequestsCertificates]. It
// represents a missing entry or host by an empty one.
func ListRequestedTLS(in *networkingv1.Ingress) []networkingv1.IngressTLS {
	if !RequestsCertificates(in) {
		return nil
	}

	entries := slices.Clone(in.Spec.TLS)
	if len(entries) == 0 {
		entries = []networkingv1.IngressTLS{{}}
	}
	for i := range entries {
		if len(entries[i].Hosts) == 0 {
			entries[i].Hosts = []string{""}
		}
	}
	return entries
}

// ReadCertificateStatus returns the [AnnotationCertificates] of an Ingress, or the zero value.
func ReadCertificateStatus(in *networkingv1.Ingress) CertificateStatus {
	var status CertificateStatus
	text := in.Annotations[AnnotationCertificates]
	if text == "" || json.Unmarshal([]byte(text), &status) != nil {
		return CertificateStatus{}
	}
	return status
}
