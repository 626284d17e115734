package mention

import (
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/envvar"
	"github.com/writ-dev/writ/render"
)

// NamedPort is an address such as api:http, which only a Dependency understands.
type NamedPort struct {
	// Host is as it is written.
	Host, Name string
	// Variable and Entry are the entry of a Dependency's env that would replace the setting.
	// They are empty if none can.
	Variable, Entry string
	// Label is the key of the app's dependency on the Service, or a proposal.
	Label string
}

var (
	// namedAddress splits a word into scheme, user, host, port name and the rest.
	namedAddress = regexp.MustCompile(`^(?:([A-Za-z][-+:A-Za-z0-9]*)://)?([^/]*@)?([a-z0-9][-a-z0-9.]*):([a-z0-9][-a-z0-9]*)([/?#].*)?$`)
	plainPath    = regexp.MustCompile(`^[-/.\w]*$`)
)

// findNamedPorts returns the settings that have the name of a Service's port in place of its number.
func (x Index) findNamedPorts(d render.Document, pod *corev1.PodTemplateSpec, settings []setting) (found []Undeclared) {
	for _, s := range settings {
		if envvar.IsNeverHost(s.key) {
			continue
		}

		for _, word := range envvar.ListWords(s.text) {
			m := namedAddress.FindStringSubmatch(word)
			if m == nil {
				continue
			}
			scheme, user, host, name, rest := m[1], m[2], m[3], m[4], m[5]
			key, service := x.findService(d.Object.Namespace(), host)
			if service == nil {
				continue
			}
			i := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Name == name })
			if i < 0 || strings.Trim(name, "0123456789") == "" {
				continue
			}

			u := Undeclared{Workload: d, Path: s.path, Setting: s.name, Service: key, Port: int(service.Spec.Ports[i].Port)}
			u.Named = &NamedPort{Host: host, Name: name, Label: x.findLabel(u, name)}

			// The fix repeats the value, so it must not hold a credential.
			isWhole := word == s.text && user == "" && plainPath.MatchString(rest)
			if isWhole && s.isLiteral && !IsBackend(service, pod) {
				u.Named.Variable = s.key
				u.Named.Entry = formatEntry(scheme, name, rest)
			}
			found = append(found, u)
		}
	}
	return found
}

func formatEntry(scheme, portName, rest string) string {
	switch {
	case scheme == "":
		return "${host}:${port}" + rest
	case scheme == "http" && portName == "http" && rest == "":
		return "url"
	}
	return scheme + "://${host}:${port}" + rest
}

// findLabel returns the key under which the library has declared a Dependency on the named
// port. Without one it returns the name of the Service.
func (x Index) findLabel(u Undeclared, portName string) string {
	workload := u.Workload.Object
	for _, o := range x.dependencies[workload.Namespace()] {
		target := o.Spec.Target.Service
		if target == nil || target.Name != u.Service.Name || !slices.Contains(target.Ports, api.PortName(portName)) {
			continue
		}
		if label, ok := strings.CutPrefix(o.Name, workload.Name()+"-"); ok && o.Spec.Consumer.Name == workload.Name() {
			return label
		}
	}
	return u.Service.Name
}
