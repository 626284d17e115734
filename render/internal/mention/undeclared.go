// Package mention finds the services that a workload's environment and arguments name.
package mention

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/internal/envvar"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
)

// Rule is the code of the lint rule that reports an Undeclared.
const Rule = "UndeclaredDependency"

// Undeclared is a Service or an external host that a workload names without a Dependency
// on it, or an address with the name of a port.
type Undeclared struct {
	Workload render.Document
	// Path is the workload's field, and Setting its name for people. Neither has the
	// text, which may hold a password.
	Path, Setting string
	Service       object.Key
	Port          int
	// External is a name or an IPv4 address, in place of Service.
	External string
	// Named is set if the setting has the name of Port instead of its number.
	Named *NamedPort
}

// UsesLibrary reports whether the standard library rendered the workload. Positions do
// not say, so it goes by the field that holds the document and, in Jsonnet, by its labels.
func (u Undeclared) UsesLibrary() bool {
	w := u.Workload
	kind := w.Object.Kind()
	parent, ok := strings.CutSuffix(w.Origin.Path, "."+strings.ToLower(kind[:1])+kind[1:])
	template, _ := api.PodTemplate(w.Object)
	return ok && (strings.HasSuffix(parent, ".documents") ||
		template.Labels["app.kubernetes.io/name"] == w.Object.Name() && template.Spec.ServiceAccountName == w.Object.Name())
}

// FormatOption returns the library's option that declares the Dependency.
func (u Undeclared) FormatOption(quoteLabel func(string) string) string {
	if u.External != "" {
		return fmt.Sprintf("dependencies: %s: service: \"%s:%d\"", quoteLabel(proposeLabel(u.External)), u.External, u.Port)
	}

	address := fmt.Sprintf("%s:%d", u.Service.Name, u.Port)
	if u.Service.Namespace != u.Workload.Object.Namespace() {
		address = u.Service.Namespace + "/" + address
	}
	return fmt.Sprintf("dependencies: %s: service: %q", quoteLabel(u.Service.Name), address)
}

// setting is a text that a container gets.
type setting struct {
	path, name, key, text string
	// isLiteral marks a variable whose value is in the workload itself.
	isLiteral bool
}

// Index has the documents that addresses can refer to.
type Index struct {
	objects      map[object.Key]object.Object
	dependencies map[string][]*api.Dependency // by namespace, as the following
	routes       map[string][]reference.RouteRule
}

// NewIndex indexes the documents of one environment.
func NewIndex(documents []render.Document) Index {
	x := Index{
		objects:      map[object.Key]object.Object{},
		dependencies: map[string][]*api.Dependency{},
		routes:       map[string][]reference.RouteRule{},
	}
	for _, d := range documents {
		namespace := d.Object.Namespace()
		x.objects[d.Object.Key()] = d.Object

		// Validation reports what cannot be decoded.
		if api.DependencyKind.Is(d.Object) {
			if v, err := api.Decode[api.Dependency](d.Object); err == nil {
				x.dependencies[namespace] = append(x.dependencies[namespace], v)
			}
		}
		x.routes[namespace] = append(x.routes[namespace], reference.ListRouteRules(d.Object)...)
	}
	return x
}

// FindUndeclared returns each Service port among the documents and each external host that
// a workload names without a Dependency on it, and each address with a port's name. A
// workload's own Services and Ingress hosts need none: it usually announces these addresses
// instead of calling them.
func FindUndeclared(documents []render.Document) (found []Undeclared) {
	x := NewIndex(documents)
	for _, d := range documents {
		template, path := api.PodTemplate(d.Object)
		if template == nil {
			continue
		}
		settings := x.listSettings(d.Object.Namespace(), path+".spec", &template.Spec)
		for _, m := range x.findServices(d, template, path) {
			if !x.isDeclared(d.Object.Key(), m.Service, m.ports) {
				found = append(found, m.Undeclared)
			}
		}
		found = append(found, x.findExternal(d, template, settings)...)
		found = append(found, x.findNamedPorts(d, template, settings)...)
	}
	return found
}

// serviceAddress is the address of a Service, with the ports that it may mean.
type serviceAddress struct {
	Undeclared
	ports []corev1.ServicePort
}

// findServices returns each Service port that a workload names. A Service outside the documents
// counts if its name can be no other host's.
func (x Index) findServices(d render.Document, template *corev1.PodTemplateSpec, path string) (found []serviceAddress) {
	namespace := d.Object.Namespace()
	for _, s := range slices.Concat(x.listSettings(namespace, path+".spec", &template.Spec), x.listFiles(d.Object)) {
		for _, h := range envvar.FindHosts(s.key, s.text) {
			key, service := x.findService(namespace, h.Name)
			if name, _ := api.ParseServiceName(h.Name); service == nil && key.Name != "" && name.IsQualified() {
				service = &corev1.Service{}
			}
			if service == nil || key.Namespace == namespace && IsBackend(service, template) {
				continue
			}

			ports := service.Spec.Ports
			if i := slices.IndexFunc(ports, func(p corev1.ServicePort) bool { return int(p.Port) == h.Port }); i >= 0 {
				ports = ports[i : i+1]
			} else if h.IsAmbiguous && service.Name != "" {
				continue
			}

			u := Undeclared{Workload: d, Path: s.path, Setting: s.name, Service: key, Port: h.Port}
			if len(ports) > 0 {
				u.Port = int(ports[0].Port)
			}
			if u.Port > 0 && !slices.ContainsFunc(found, func(o serviceAddress) bool { return o.Service == key && o.Port == u.Port }) {
				found = append(found, serviceAddress{u, ports})
			}
		}
	}
	return found
}

// listFiles returns the lines of the ConfigMaps and Secrets that a workload mounts, without comments.
func (x Index) listFiles(workload object.Object) (all []setting) {
	for _, r := range reference.ListDataSources(workload) {
		if r.Is(reference.Environment) {
			continue
		}

		data := x.readData(r.Target)
		for _, key := range slices.Sorted(maps.Keys(data)) {
			for line := range strings.Lines(data[key]) {
				if r.ReadsKey(key) && strings.Contains(line, ":") && !strings.HasPrefix(strings.TrimSpace(line), "#") {
					all = append(all, setting{path: r.Path, name: "file " + key, text: line})
				}
			}
		}
	}
	return all
}

// ListCalledPorts returns the ports of each Service among the documents that a workload has the address of.
func (x Index) ListCalledPorts(d render.Document) map[object.Key][]api.PortName {
	called := map[object.Key][]api.PortName{}
	template, path := api.PodTemplate(d.Object)
	for _, m := range x.findServices(d, template, path) {
		if len(m.ports) > 0 {
			called[m.Service] = append(called[m.Service], api.PortName(strconv.Itoa(m.Port)))
		}
	}

	for _, ports := range called {
		slices.Sort(ports)
	}
	return called
}

// IsBackend reports whether a Service of their namespace selects some pods that serve. A Job may only share their labels.
func IsBackend(s *corev1.Service, pod *corev1.PodTemplateSpec) bool {
	serves := pod.Spec.RestartPolicy == "" || pod.Spec.RestartPolicy == corev1.RestartPolicyAlways
	return serves && len(s.Spec.Selector) > 0 && labels.SelectorFromSet(s.Spec.Selector).Matches(labels.Set(pod.Labels))
}

// findService resolves NAME, NAME.NAMESPACE and their forms with .svc.
func (x Index) findService(namespace, host string) (object.Key, *corev1.Service) {
	name, ok := api.ParseServiceName(host)
	if !ok || !name.IsWholeService() {
		return object.Key{}, nil
	}

	key := api.Service.Key(cmp.Or(name.Namespace, namespace), name.Name)
	if o, ok := x.objects[key]; ok {
		if s, err := api.Decode[corev1.Service](o); err == nil {
			return key, s
		}
	}
	return key, nil
}

// isDeclared reports whether the workload may reach one of the ports.
func (x Index) isDeclared(workload, service object.Key, ports []corev1.ServicePort) bool {
	isService := func(namespace, name string) bool {
		return name == service.Name && cmp.Or(namespace, workload.Namespace) == service.Namespace
	}
	return slices.ContainsFunc(x.dependencies[workload.Namespace], func(dependency *api.Dependency) bool {
		d := dependency.Spec
		switch target := d.Target.Service; {
		case d.Consumer.Kind != workload.Kind || d.Consumer.Name != workload.Name:
			return false
		case d.Target.Offer != nil:
			return isService(d.Target.Offer.Namespace, d.Target.Offer.Name)
		case target == nil || !isService(target.Namespace, target.Name):
			return false
		default:
			return len(target.Ports) == 0 || slices.Contains(target.Ports, api.AnyPort) || len(ports) == 0 || slices.ContainsFunc(ports, func(p corev1.ServicePort) bool {
				return slices.Contains(target.Ports, api.PortName(p.Name)) || slices.Contains(target.Ports, api.PortName(strconv.Itoa(int(p.Port))))
			})
		}
	})
}

func (x Index) listSettings(namespace, path string, pod *corev1.PodSpec) (all []setting) {
	for i, c := range pod.Containers {
		all = append(all, x.listContainerSettings(namespace, lang.JoinIndex(path+".containers", i), c)...)
	}
	for i, c := range pod.InitContainers {
		all = append(all, x.listContainerSettings(namespace, lang.JoinIndex(path+".initContainers", i), c)...)
	}
	return all
}

func (x Index) listContainerSettings(namespace, path string, c corev1.Container) (all []setting) {
	for i, e := range c.Env {
		s := setting{lang.JoinIndex(path+".env", i) + ".value", "variable " + e.Name, e.Name, e.Value, e.ValueFrom == nil}
		if from := e.ValueFrom; from != nil && from.ConfigMapKeyRef != nil {
			s.text = x.readData(api.ConfigMap.Key(namespace, from.ConfigMapKeyRef.Name))[from.ConfigMapKeyRef.Key]
		} else if from != nil && from.SecretKeyRef != nil {
			s.text = x.readData(api.Secret.Key(namespace, from.SecretKeyRef.Name))[from.SecretKeyRef.Key]
		}
		all = append(all, s)
	}
	for i, from := range c.EnvFrom {
		var data map[string]string
		if from.ConfigMapRef != nil {
			data = x.readData(api.ConfigMap.Key(namespace, from.ConfigMapRef.Name))
		} else if from.SecretRef != nil {
			data = x.readData(api.Secret.Key(namespace, from.SecretRef.Name))
		}
		for _, key := range slices.Sorted(maps.Keys(data)) {
			if name := from.Prefix + key; !slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == name }) {
				all = append(all, setting{lang.JoinIndex(path+".envFrom", i), "variable " + name, name, data[key], false})
			}
		}
	}
	for i, text := range c.Command {
		all = append(all, setting{lang.JoinIndex(path+".command", i), "the command", envvar.FindArgumentKey(c.Command, i), text, false})
	}
	for i, text := range c.Args {
		all = append(all, setting{lang.JoinIndex(path+".args", i), "an argument", envvar.FindArgumentKey(c.Args, i), text, false})
	}
	return all
}

// readData returns the values of a ConfigMap or Secret among the documents.
func (x Index) readData(key object.Key) map[string]string {
	o, ok := x.objects[key]
	if !ok {
		return nil
	}
	data := map[string]string{}
	if key.Kind == api.ConfigMap.Kind {
		if v, err := api.Decode[corev1.ConfigMap](o); err == nil {
			data = v.Data
		}
	} else if v, err := api.Decode[corev1.Secret](o); err == nil {
		for name, value := range v.Data {
			data[name] = string(value)
		}
		maps.Copy(data, v.StringData)
	}
	return data
}

// FindForgotten returns those of FindUndeclared that are mistakes. If the documents have
// no Dependency at all, these are only the library's apps, and only on a cluster that
// enforces: plain manifests may be meant for one that does not. The name of a port is
// a mistake everywhere.
func FindForgotten(documents []render.Document, isEnforced bool) []Undeclared {
	found := FindUndeclared(documents)
	if slices.ContainsFunc(documents, func(d render.Document) bool { return api.DependencyKind.Is(d.Object) }) {
		return found
	}
	return slices.DeleteFunc(found, func(u Undeclared) bool { return u.Named == nil && (!isEnforced || !u.UsesLibrary()) })
}
