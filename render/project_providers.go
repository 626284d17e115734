package render

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/render/internal/tagged"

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

func convertProvider(f providerEntry) (Provider, error) {
	p := Provider{
		Name: f.Name, Target: f.Service, Pos: f.Pos, FieldPos: f.Positions,
		Binding: api.ExistingBinding{Secret: f.Secret, Keys: f.Keys, Entries: f.Entries, URISuffix: f.URISuffix},
	}
	p.Target.Class = f.Class

	_, hasService := f.Positions["service"]
	isEmpty := !hasService && f.Class == "" && f.Params == nil
	if isEmpty || (hasService && f.Class != "") {
		return p, tagged.Errorf("needs either a service or a class").WithHint("write service: db.example.com:5432, or class: cloudnative-pg, or only params")
	}

	for _, name := range slices.Sorted(maps.Keys(f.Positions)) {
		isForClass := name == "class" || name == "params"
		if isForClass && hasService {
			return p, tagged.Errorf("needs a class").In(name).WithHint("remove it")
		} else if !isForClass && !hasService {
			return p, tagged.Errorf("needs a service").In(name).WithHint("remove it; the class supplies the binding")
		}
	}
	if f.Params == nil {
		return p, nil
	}

	var params map[string]any
	if f.Params.Decode(&params) != nil {
		return p, tagged.Errorf("must be a mapping").In("params")
	}
	text, err := json.Marshal(params)
	if err != nil {
		return p, tagged.Errorf("must hold only JSON values").In("params").WithHint("quote the keys that are no strings")
	}

	p.Target.Params = &runtime.RawExtension{Raw: text}
	return p, nil
}

// parseServicePort reads an address as the library's dependencies write it. Admission
// validates the names.
func parseServicePort(text string) (any, error) {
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
		return nil, tagged.Problem{Message: message, Hint: "write NAME:PORT, NAMESPACE/NAME:PORT, or outside the cluster db.example.com:5432 or 192.0.2.7:5432"}
	}

	if !isExternal {
		service := &api.ServiceTarget{Name: host, Ports: []api.PortName{api.PortName(port)}}
		if namespace, name, found := strings.Cut(host, "/"); found {
			service.Namespace = namespace
			service.Name = name
		}
		return api.DependencyTarget{Service: service}, nil
	}

	external := &api.ExternalTarget{Ports: []int32{int32(number)}}
	if _, err := netip.ParseAddr(host); err == nil {
		external.CIDR = host + "/32"
	} else {
		external.Host = strings.TrimSuffix(host, ".")
	}
	return api.DependencyTarget{External: external}, nil
}
