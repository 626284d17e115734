package render

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/internal/tagged"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Gateway names a Gateway of the Gateway API. An empty Listener stands for all of its listeners.
type Gateway struct {
	Namespace, Name, Listener string
}

const hintKeepIngress = "set ingress.class to keep an Ingress"

func parseGateway(text string) (any, error) {
	parts := strings.Split(text, "/")
	isInvalid := func(name string) bool { return len(validation.IsDNS1123Subdomain(name)) > 0 }
	if len(parts) < 2 || len(parts) > 3 || slices.ContainsFunc(parts, isInvalid) {
		return nil, tagged.Errorf("%q does not name a Gateway", text).WithHint("write NAMESPACE/NAME or NAMESPACE/NAME/LISTENER")
	}

	parts = append(parts, "")
	return Gateway{Namespace: parts[0], Name: parts[1], Listener: parts[2]}, nil
}

// WithGateway returns a copy in which the option ingress of the library's apps is an HTTPRoute
// of a Gateway, unless it names a class. With the zero Gateway, or with an error, the result is b.
func (b *Bundle) WithGateway(gateway Gateway) (*Bundle, error) {
	if gateway == (Gateway{}) {
		return b, nil
	}

	documents := slices.Clone(b.Documents)
	var problems diag.List
	for i, d := range documents {
		if !isIngressOption(d) || len(reference.ListRouteParents(d.Object)) > 0 {
			continue
		}

		c := routeConverter{bundle: b, gateway: gateway, ingress: d}
		route, err := c.convert()
		if err != nil {
			return b, fmt.Errorf("convert %s to an HTTPRoute: %w", d.Object.Key(), err)
		}
		documents[i] = route
		problems = append(problems, c.problems...)
	}

	if err := problems.Err(); err != nil {
		return b, err
	}
	return b.ReplaceDocuments(documents), nil
}

// isIngressOption reports whether the library has written an Ingress. The library marks it with
// a null status, which changes no document. Unlike the fields that a user writes, the library's
// have no position of their own.
func isIngressOption(d Document) bool {
	if !api.Ingress.Is(d.Object) {
		return false
	}

	v := d.Origin.Value()
	status, isMarked := v.Field("status")
	return isMarked && status.Kind == lang.Null && status.Pos == v.Get("apiVersion").Pos
}

// routeConverter turns one Ingress into an HTTPRoute. It works on the evaluated value, so that
// the hosts and paths keep their source positions.
type routeConverter struct {
	bundle   *Bundle
	gateway  Gateway
	ingress  Document
	problems diag.List
}

func (c *routeConverter) convert() (Document, error) {
	origin := c.ingress.Origin
	written := withoutNulls(origin.Value())
	spec := written.Get("spec")
	c.rejectOtherFields(spec, ".spec", "rules", "tls")

	route := written.With("apiVersion", lang.NewString(reference.GatewayGroup+"/v1")).With("kind", lang.NewString("HTTPRoute"))
	route = route.With("spec", c.convertSpec(spec))

	tree := c.ingress.Object.Tree() // its metadata has the namespace of the project
	for _, name := range []string{"apiVersion", "kind", "spec"} {
		tree[name] = json.RawMessage(route.Get(name).AppendJSON(nil))
	}
	if len(spec.Get("tls").Items) > 0 {
		c.requireTLS(reference.Node{Value: tree})
	}

	text, err := json.Marshal(tree)
	if err != nil {
		return Document{}, err
	}
	o, err := object.Parse(text)
	if err != nil {
		return Document{}, err
	}

	if _, exists := c.bundle.Find(o.Key()); exists {
		c.reject(".metadata.name", "its route would replace "+o.Key().String(), "remove one of them, or set ingress.name")
	}
	return Document{Object: o, Origin: NewOrigin(origin.Pos, origin.Path, route), Unplaced: c.ingress.Unplaced}, nil
}

// requireTLS leaves the certificate to the listener, and asks plans to check its protocol.
func (c *routeConverter) requireTLS(route reference.Node) {
	if c.gateway.Listener == "" {
		name := c.gateway.Namespace + "/" + c.gateway.Name
		c.reject(".spec.tls", "it asks for TLS, but every listener of Gateway "+name+" would serve it, including those for plain HTTP",
			"name the HTTPS listener in "+ProjectFile+", as in 'gateway: "+name+"/LISTENER', or "+hintKeepIngress)
	}

	annotations := route.Get("metadata").EnsureMap("annotations")
	annotations.Remove("cert-manager.io/cluster-issuer")
	annotations.SetText(api.AnnotationRequiresTLS, "true")
}

func (c *routeConverter) convertSpec(spec lang.Value) lang.Value {
	parent := lang.Value{}.With("namespace", lang.NewString(c.gateway.Namespace)).With("name", lang.NewString(c.gateway.Name))
	if c.gateway.Listener != "" {
		parent = parent.With("sectionName", lang.NewString(c.gateway.Listener))
	}

	var hosts []lang.Value
	rules := newList()
	for i, rule := range spec.Get("rules").Items {
		at := api.IndexPath(".spec.rules", i)
		c.rejectOtherFields(rule, at, "host", "http")
		c.rejectOtherFields(rule.Get("http"), at+".http", "paths")
		hosts = append(hosts, rule.Get("host"))

		paths := rule.Get("http", "paths")
		if i == 0 {
			rules = c.convertPaths(paths, at+".http.paths")
		} else if string(paths.AppendJSON(nil)) != string(spec.Get("rules").Items[0].Get("http", "paths").AppendJSON(nil)) {
			c.reject(at, "an HTTPRoute has the same paths for all of its hosts", "write an HTTPRoute for this host, or "+hintKeepIngress)
		}
	}

	converted := lang.Value{Pos: spec.Pos}.With("parentRefs", newList(parent)).With("rules", rules)
	if slices.ContainsFunc(hosts, func(host lang.Value) bool { return host.Text == "" }) {
		return converted // it serves every host
	}
	return converted.With("hostnames", newList(hosts...))
}

func (c *routeConverter) convertPaths(paths lang.Value, listPath string) lang.Value {
	var rules []lang.Value
	for i, path := range paths.Items {
		at := api.IndexPath(listPath, i)
		c.rejectOtherFields(path, at, "path", "pathType", "backend")

		pathType := path.Get("pathType")
		switch pathType.Text {
		case "Prefix":
			pathType.Text = "PathPrefix"
		case "Exact":
		default:
			c.reject(at+".pathType", fmt.Sprintf("an HTTPRoute has no path type %q", pathType.Text), "use Prefix or Exact, or "+hintKeepIngress)
		}

		match := lang.Value{}.With("path", lang.Value{}.With("type", pathType).With("value", path.Get("path")))
		backend := c.convertBackend(path.Get("backend"), at+".backend")
		rules = append(rules, lang.Value{Pos: path.Pos}.With("matches", newList(match)).With("backendRefs", newList(backend)))
	}
	return newList(rules...)
}

func (c *routeConverter) convertBackend(backend lang.Value, at string) lang.Value {
	c.rejectOtherFields(backend, at, "service")
	service := backend.Get("service")
	c.rejectOtherFields(service, at+".service", "name", "port")

	port := service.Get("port", "number")
	if port.Kind == lang.Null {
		name := service.Get("port", "name")
		number := c.findPortNumber(service.Get("name").Text, name.Text)
		if number == "" {
			c.reject(at+".service.port", fmt.Sprintf("an HTTPRoute needs a port number, but the documents have no Service %s with the port %q", service.Get("name").Text, name.Text),
				"write the port's number, or "+hintKeepIngress)
		}
		port = lang.Value{Kind: lang.Number, Pos: name.Pos, Text: cmp.Or(number, "0")}
	}
	return lang.Value{Pos: backend.Pos}.With("name", service.Get("name")).With("port", port)
}

// findPortNumber returns "" if the bundle has no such port.
func (c *routeConverter) findPortNumber(service, name string) string {
	d, exists := c.bundle.Find(api.Service.Key(c.ingress.Object.Namespace(), service))
	if !exists {
		return ""
	}

	for _, port := range (reference.Node{Value: d.Object.Tree()}).Find("spec.ports") {
		if port.Text("name") == name {
			return port.Text("port")
		}
	}
	return ""
}

// rejectOtherFields reports what an override of the document has added.
func (c *routeConverter) rejectOtherFields(v lang.Value, at string, known ...string) {
	for _, f := range v.Fields {
		if !slices.Contains(known, f.Name) {
			c.reject(api.FieldPath(at, f.Name), "an HTTPRoute has no equivalent of this field", "remove it, or "+hintKeepIngress)
		}
	}
}

func (c *routeConverter) reject(path, message, hint string) {
	c.problems = append(c.problems, diag.Diagnostic{
		Code: api.CodeUnsupported, Pos: c.ingress.Origin.Field(path), Object: c.ingress.Object.Key().String(), Path: path, Message: message, Hint: hint,
	})
}

func newList(items ...lang.Value) lang.Value { return lang.Value{Kind: lang.List, Items: items} }
