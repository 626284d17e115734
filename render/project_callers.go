package render

import (
	"net/netip"
	"regexp"
	"strconv"

	"github.com/writ-dev/writ/render/internal/tagged"

	"github.com/writ-dev/writ/lang/diag"
)

// Caller is a source of connections that Writ does not manage, such as an ingress
// controller or a metrics scraper.
type Caller struct {
	Namespace string            `yaml:"namespace" is:"name" doc:"The namespace of the caller's pods."`
	Selector  map[string]string `yaml:"selector,empty" keys:"key" is:"label" doc:"Their labels. The default is all pods of the namespace."`
	CIDRs     []netip.Prefix    `yaml:"cidrs" is:"cidr" doc:"The addresses of a caller outside the pod network."`
	Routes    bool              `yaml:"routes" doc:"It serves Ingresses and routes, whose backends then admit only such callers."`
	To        []CallerTarget    `yaml:"to" is:"target" doc:"What else it may reach, as [NAMESPACE/]SERVICE[:PORT] or [NAMESPACE/]KIND/NAME:PORT[/UDP]."`
}

// CallerTarget is a Service or a workload of the release.
type CallerTarget struct {
	// Namespace is empty for each namespace of the release, and Kind for a Service.
	Namespace, Kind, Name string
	// Port is a port of the Service, or of the workload's pods. Empty means all ports of the Service.
	Port string
	// Protocol is that of a workload's port. Empty means TCP.
	Protocol string
	// Pos is the position in writ.yaml.
	Pos diag.Position `json:"-" yaml:",pos"`
}

// String returns t as writ.yaml spells it.
func (t CallerTarget) String() string {
	text := t.Name
	if t.Kind != "" {
		text = t.Kind + "/" + text
	}
	if t.Namespace != "" {
		text = t.Namespace + "/" + text
	}
	if t.Port != "" {
		text += ":" + t.Port
	}
	if t.Protocol != "" {
		text += "/" + t.Protocol
	}
	return text
}

func checkCaller(c Caller) (Caller, error) {
	switch {
	case c.Namespace == "" && len(c.Selector) > 0:
		return c, tagged.Errorf("has a selector but no namespace").WithHint("name the namespace of the caller's pods")
	case c.Namespace == "" && len(c.CIDRs) == 0:
		return c, tagged.Errorf("needs a namespace or cidrs").WithHint("write {namespace: monitoring, selector: {app: scraper}, to: [web:9090]}")
	case !c.Routes && len(c.To) == 0:
		return c, tagged.Errorf("may reach nothing").WithHint("list Services in to, or set routes: true for an ingress controller")
	}
	return c, nil
}

// A kind starts with a capital letter, which a namespace cannot.
var callerTarget = regexp.MustCompile(`^(?:([a-z0-9-]+)/)?(?:([A-Z][A-Za-z]+)/)?([a-z0-9.-]+)(?::([a-z0-9-]+)(?:/(TCP|UDP|SCTP))?)?$`)

func parseCallerTarget(text string) (any, error) {
	const hint = `write a Service as "web" or "shop/web:80", or a workload's port as "Deployment/web:9090" or "shop/Deployment/web:8125/UDP"`

	parts := callerTarget.FindStringSubmatch(text)
	if parts == nil {
		return nil, tagged.Errorf("must name a Service or a workload's port").WithHint(hint)
	}

	t := CallerTarget{Namespace: parts[1], Kind: parts[2], Name: parts[3], Port: parts[4], Protocol: parts[5]}
	number, err := strconv.ParseUint(t.Port, 10, 16)
	switch isNumber := err == nil && number > 0; {
	case t.Kind != "" && !isNumber:
		return nil, tagged.Errorf("needs the number of the pods' port").WithHint(hint)
	case t.Kind == "" && t.Protocol != "":
		return nil, tagged.Errorf("has a protocol, which the Service's port decides").WithHint(hint)
	}
	return t, nil
}
