package render

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
)

// Provider is an entry of an environment's providers: an existing service or another class
// that serves Dependencies on a class, or the parameters that their instances have there.
type Provider struct {
	// Name selects the Dependencies by their instance or by their class. It may begin
	// with "NAMESPACE/".
	Name string
	// Target is a Service, an external host, a class with parameters, or only parameters.
	Target api.DependencyTarget
	// Binding has the login and the entries. Its class is that of each Dependency.
	Binding api.ExistingBinding
	// Pos is where the entry is, and FieldPos where each of its fields is.
	Pos      diag.Position
	FieldPos map[string]diag.Position
}

func (r *projectReader) readProviders(n *yaml.Node, at string) (providers []Provider) {
	r.fields(n, at, nil, func(name string, v *yaml.Node) {
		providers = append(providers, r.readProvider(name, v, at+"."+name))
	})
	return providers
}

func (r *projectReader) readProvider(name string, n *yaml.Node, at string) Provider {
	p := Provider{Name: name, Pos: nodePos(n), FieldPos: map[string]diag.Position{}}
	earlierErrors := len(r.errs)
	r.fields(n, at, []string{"service", "secret", "keys", "entries", "uriSuffix", "class", "params"}, func(key string, v *yaml.Node) {
		p.FieldPos[key] = nodePos(v)
		switch at := at + "." + key; key {
		case "service":
			p.Target = r.readServicePort(v, at)
		case "class":
			p.Target.Class = r.name(v, at)
		case "params":
			p.Target.Params = r.readParams(v, at)
		case "secret":
			p.Binding.Secret = r.readNonEmpty(v, at)
		case "keys":
			p.Binding.Keys = r.readTexts(v, at)
		case "entries":
			p.Binding.Entries = r.readTexts(v, at)
		case "uriSuffix":
			p.Binding.URISuffix = r.text(v, at)
		}
	})

	if len(r.errs) == earlierErrors {
		r.validateProvider(p, at)
	}
	return p
}

func (r *projectReader) validateProvider(p Provider, at string) {
	_, hasService := p.FieldPos["service"]
	_, hasClass := p.FieldPos["class"]
	isEmpty := !hasService && p.Target.Class == "" && p.Target.Params == nil
	if isEmpty || (hasService && hasClass) {
		r.fail(p.Pos, at, "needs either a service or a class", "write service: db.example.com:5432, or class: cloudnative-pg, or only params")
		return
	}

	for _, name := range slices.Sorted(maps.Keys(p.FieldPos)) {
		isForClass := name == "class" || name == "params"
		if isForClass && hasService {
			r.fail(p.FieldPos[name], at+"."+name, "needs a class", "remove it")
		} else if !isForClass && !hasService {
			r.fail(p.FieldPos[name], at+"."+name, "needs a service", "remove it; the class supplies the binding")
		}
	}
}

func (r *projectReader) readParams(n *yaml.Node, at string) *runtime.RawExtension {
	var params map[string]any
	err := n.Decode(&params)
	if err != nil {
		r.fail(nodePos(n), at, "must be a mapping", "")
		return nil
	}

	text, err := json.Marshal(params)
	if err != nil {
		r.fail(nodePos(n), at, "must hold only JSON values", "quote the keys that are no strings")
	}
	return &runtime.RawExtension{Raw: text}
}

func (r *projectReader) readTexts(n *yaml.Node, at string) map[string]string {
	texts := map[string]string{}
	r.fields(n, at, nil, func(name string, v *yaml.Node) { texts[name] = r.text(v, at+"."+name) })
	return texts
}

// readServicePort reads an address as the library's dependencies write it. Admission
// validates the names.
func (r *projectReader) readServicePort(n *yaml.Node, at string) api.DependencyTarget {
	text := r.text(n, at)
	host, port, _ := strings.Cut(text, ":")
	number, err := strconv.ParseUint(port, 10, 16)
	isExternal := strings.Contains(host, ".")

	hasInvalidHost := host == "" || strings.Contains(host, "*") || isExternal && strings.Contains(host, "/")
	if hasInvalidHost || !isPort(port) || isExternal && err != nil {
		// A URL may hold a password, so it is not repeated.
		message := fmt.Sprintf("%q is not one address with a port", text)
		if strings.Contains(text, "@") {
			message = "is not one address with a port"
		}
		r.fail(nodePos(n), at, message, "write NAME:PORT, NAMESPACE/NAME:PORT, or outside the cluster db.example.com:5432 or 192.0.2.7:5432")
		return api.DependencyTarget{}
	}

	if !isExternal {
		service := &api.ServiceTarget{Name: host, Ports: []api.PortName{api.PortName(port)}}
		if namespace, name, found := strings.Cut(host, "/"); found {
			service.Namespace = namespace
			service.Name = name
		}
		return api.DependencyTarget{Service: service}
	}

	external := &api.ExternalTarget{Ports: []int32{int32(number)}}
	if _, err := netip.ParseAddr(host); err == nil {
		external.CIDR = host + "/32"
	} else {
		external.Host = strings.TrimSuffix(host, ".")
	}
	return api.DependencyTarget{External: external}
}
