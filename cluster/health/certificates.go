package health

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"k8s.io/client-go/util/cert"
)

const (
	day = 24 * time.Hour
	// renewedNotice is a little less than the 121 days at which Writ renews a certificate.
	renewedNotice = 110 * day
	// externalNotice is for a server's certificate from another CA, whose lifetime is unknown.
	externalNotice = 14 * day
	caNotice       = 365 * day
)

// TLSSecret is a Secret that an Ingress serves.
type TLSSecret struct {
	Namespace, Name string
	Missing         bool
	// Certificate is its tls.crt.
	Certificate []byte
	// Hosts are those for which Ingresses name it.
	Hosts []string
}

// validity is a certificate to check. A zero start is unknown.
type validity struct {
	subject    subject
	remedy     string
	start, end time.Time
	notice     time.Duration
}

// newValidity gives 30 days' notice, or a quarter of a short lifetime: issuers renew at a third.
func newValidity(about subject, remedy string, c *x509.Certificate) validity {
	return validity{about, remedy, c.NotBefore, c.NotAfter, min(30*day, c.NotAfter.Sub(c.NotBefore)/4)}
}

func checkCertificates(r *Report, f Facts) {
	ca := f.Servers.CAExpires
	all := []validity{{subject: subject{text: "the cluster's CA"}, end: ca, notice: caNotice,
		remedy: "the CA cannot be renewed: create a new cluster, and apply your configuration to it"}}
	for _, m := range f.Servers.Members {
		external := m.ExternalCertificateExpires
		if !external.IsZero() {
			all = append(all, validity{subject: nameServer(m), end: external, notice: externalNotice, remedy: "replace its --tls-cert-file, which it rereads hourly"})
		}
		// No certificate outlasts the CA, so renewal cannot help one that ends with it.
		if end := m.CertificateExpires; m.Error == "" && !end.Equal(external) && !end.Equal(ca) {
			all = append(all, validity{subject: nameServer(m), end: end, notice: renewedNotice, remedy: "renewal has failed: check its clock, disk and log, and restart it"})
		}
	}
	for _, n := range r.Nodes {
		if a := n.Agent; hasReported(a) && !a.CertificateExpires.Equal(ca) {
			all = append(all, validity{subject: nameNode(n.Name), end: a.CertificateExpires, notice: renewedNotice,
				remedy: "renewal has failed: check its clock and its agent's log, and restart the agent"})
		}
	}
	if f.Caller != nil {
		all = append(all, newValidity(subject{text: "your kubeconfig"}, "replace it; a server keeps admin.kubeconfig current in its data directory", f.Caller))
	}
	for _, v := range all {
		checkValidity(r, v, f.Now)
	}
	for _, s := range f.TLSSecrets {
		about := nameObject("Secret", s.Namespace, s.Name)
		remedy := "store a current certificate and its key in it, as tls.crt and tls.key"
		if isRequested(f, s) {
			remedy = "it is issued automatically, unless its Ingress has the problem CertificateNotIssued"
		}
		if s.Missing {
			r.report("CertificateInvalid", about, "an Ingress names it for TLS, but it does not exist", remedy)
		} else if chain, err := cert.ParseCertsPEM(s.Certificate); err != nil {
			r.report("CertificateInvalid", about, "an Ingress names it for TLS, but its tls.crt is not a PEM certificate", remedy)
		} else {
			checkValidity(r, newValidity(about, remedy, chain[0]), f.Now)
			if i := slices.IndexFunc(s.Hosts, func(host string) bool { return chain[0].VerifyHostname(host) != nil }); i >= 0 {
				r.report("CertificateInvalid", about, "an Ingress names it for "+s.Hosts[i]+", but its certificate is not valid for that host", remedy)
			}
		}
	}
}

func checkValidity(r *Report, v validity, now time.Time) {
	date := v.end.UTC().Format(time.DateOnly)
	switch left := v.end.Sub(now); {
	case v.end.IsZero():
		r.AddUnchecked(Certificates, "certificate of "+v.subject.text, "its expiry was not reported")
	case now.Before(v.start):
		r.report("CertificateInvalid", v.subject, "its certificate is not valid until "+v.start.UTC().Format(time.RFC3339),
			"check the clocks of the servers and of its issuer, or "+v.remedy)
	case left < 0:
		r.report("CertificateExpired", v.subject, "its certificate expired on "+date, v.remedy)
	case left < v.notice:
		r.report("CertificateExpiring", v.subject, fmt.Sprintf("its certificate expires in %s, on %s", formatDuration(left), date), v.remedy)
	}
}
