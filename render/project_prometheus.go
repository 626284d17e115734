package render

import (
	"cmp"
	"strings"

	"github.com/writ-dev/writ/render/internal/tagged"

	"github.com/writ-dev/writ/cluster/api"
)

const defaultPrometheusNamespace = "monitoring"

// Prometheus describes the server that scrapes a release and answers queries about it.
type Prometheus struct {
	// Service is "namespace/[https:]name:port[/prefix]". It is empty if URL is set.
	Service string
	// Selector has the labels of the pods that scrape.
	Selector map[string]string
	// Labels are those by which it selects PodMonitors and PrometheusRules.
	Labels map[string]string
	// URL is that of the query API, if it is not reached through a Service.
	URL string `json:",omitempty"`
	// Access has the Secret and the tenant for queries.
	Access api.PrometheusAccess `json:",omitzero"`
	// Namespace is that of the pods that scrape, if it is not the Service's.
	Namespace string `json:",omitempty"`
}

// GetAddress returns the URL or the Service, for [api.ParsePrometheusAddress].
func (p *Prometheus) GetAddress() string { return cmp.Or(p.URL, p.Service) }

// GetScraperNamespace returns the namespace of the pods that scrape.
func (p *Prometheus) GetScraperNamespace() string {
	ofService, _, _ := strings.Cut(p.Service, "/")
	return cmp.Or(p.Namespace, ofService, defaultPrometheusNamespace)
}

func convertPrometheus(f prometheusEntry) (Prometheus, error) {
	p := Prometheus{
		Service: f.Service, URL: f.URL, Namespace: f.Namespace, Selector: f.Selector, Labels: f.Labels,
		Access: api.PrometheusAccess{Secret: f.Secret, Tenant: f.Tenant, TenantHeader: f.TenantHeader},
	}
	if p.Selector == nil {
		p.Selector = map[string]string{"app.kubernetes.io/name": "prometheus"}
	}
	if p.GetAddress() == "" {
		p.Service = p.GetScraperNamespace() + "/prometheus-operated:9090"
	}

	switch {
	case len(p.Selector) == 0:
		return p, tagged.Errorf("is empty, which would admit every pod of the namespace").In("selector").WithHint("copy labels of Prometheus' pods")
	case p.Service != "" && p.URL != "":
		return p, tagged.Errorf("has both service and url").WithHint("keep the one to query; set namespace for the pods that scrape")
	}

	address, _ := api.ParsePrometheusAddress(p.GetAddress()) // its format has checked it
	return p, p.Access.Validate(address)
}

func checkPrometheusAddress(text string, isURL bool) error {
	hint := "write NAMESPACE/NAME:PORT or NAMESPACE/https:NAME:PORT, and then any route prefix"
	if isURL {
		hint = "write a URL such as https://metrics.example.com/prometheus"
	}

	_, err := api.ParsePrometheusAddress(text)
	switch hasScheme := strings.Contains(text, "://"); {
	case isURL && !hasScheme:
		return tagged.Errorf("must begin with https:// or http://").WithHint(hint)
	case !isURL && hasScheme:
		return tagged.Errorf("is a URL").WithHint("rename the field to url")
	case err != nil:
		return tagged.Errorf("%v", err).WithHint(hint)
	}
	return nil
}
