package suggest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
	"github.com/writ-dev/writ/cmd/writ/internal/source/outline"
	"github.com/writ-dev/writ/render"
)

// writeNarrowings makes the edits that can be proven, and records the outcome of each.
func (s *session) writeNarrowings(ctx context.Context, narrowings []*narrowing) error {
	w, err := s.newWriter(ctx)
	if err != nil {
		return err
	}

	for _, n := range narrowings {
		if n.Action == "keep" {
			continue
		}

		before := w.current
		n.File, err = w.tryNarrowing(ctx, n)
		if errors.Is(err, errNoPlace) {
			err = errors.New("it is not written as an option of a library app; change it by hand")
		}
		if err != nil {
			n.Error = err.Error()
			w.current = before
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return w.editor.Save(ctx, w.current)
}

// tryNarrowing first adds the ports that the target's Service lacks, because a Dependency can name no others.
func (w *writer) tryNarrowing(ctx context.Context, n *narrowing) (string, error) {
	for _, used := range n.ports {
		text, protocol, _ := strings.Cut(used, "/")
		number, err := strconv.ParseUint(text, 10, 16)
		if err != nil {
			return "", fmt.Errorf("a node has reported the invalid port %q", used)
		}

		service := api.Service.Key(n.Namespace, n.dependency.Spec.Target.Service.Name)
		c := addPort(w.getBundle(), service, corev1.ServicePort{Port: int32(number), Protocol: corev1.Protocol(protocol)})
		if c.isMade(w.getBundle()) {
			continue
		}
		if _, err := w.tryEdits(ctx, c); err != nil {
			return "", fmt.Errorf("add the port %s to %s first, which failed: %v", used, service, err)
		}
	}
	return w.tryEdits(ctx, replaceDependency(w.getBundle(), n))
}

// addPort adds a port to the app behind a Service. That changes its workload and its other headless Services too.
func addPort(b *render.Bundle, key object.Key, port corev1.ServicePort) (c change) {
	c.isMade = func(b *render.Bundle) bool {
		service := findTyped[corev1.Service](b, key)
		return service != nil && slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool {
			return p.Port == port.Port && (p.Protocol == port.Protocol || (p.Protocol == "" && port.Protocol == corev1.ProtocolTCP))
		})
	}

	var objects []object.Object
	for _, d := range b.Documents {
		objects = append(objects, d.Object)
	}
	backends := access.NewOutlook(access.NewObjects(objects)).ListBackends(key)

	c.documents = slices.Clone(backends)
	service := findTyped[corev1.Service](b, key)
	for _, o := range objects {
		if !api.Service.Is(o) || o.Namespace() != key.Namespace || service == nil {
			continue
		}
		other := findTyped[corev1.Service](b, o.Key())
		if other != nil && other.Spec.ClusterIP == corev1.ClusterIPNone && maps.Equal(other.Spec.Selector, service.Spec.Selector) {
			c.documents = append(c.documents, o.Key())
		}
	}

	toOption := func(language outline.Language) declare.Field {
		name := fmt.Sprintf("%s-%d", strings.ToLower(string(port.Protocol)), port.Port)
		if port.Protocol == corev1.ProtocolTCP {
			return declare.Field{Path: []string{"ports", name, "port"}, Value: fmt.Sprint(port.Port)}
		}
		return declare.Field{Path: []string{"ports", name}, Value: fmt.Sprintf("{port: %d, protocol: %s}", port.Port, declare.Quote(language, string(port.Protocol)))}
	}
	c.listEdits = func(b *render.Bundle) (edits []edit, _ error) {
		for _, backend := range backends {
			workload, _ := b.Find(backend)
			for _, at := range listPositions(workload) {
				edits = append(edits, placeOptions(at, []declaration{{toOption: toOption}}, false))
			}
		}
		return edits, nil
	}
	return c
}

// replaceDependency gives an option of an app the first replacement, and adds the others beside it.
func replaceDependency(b *render.Bundle, n *narrowing) (c change) {
	consumer := access.ConsumerKey(n.dependency)
	own := declare.Dependency{Consumer: consumer, Label: strings.TrimPrefix(n.dependency.Name, consumer.Name+"-")}
	c.documents = []object.Key{own.Key()}

	var added []declaration
	for _, reference := range n.Replacements[min(1, len(n.Replacements)):] {
		d := declare.Dependency{Consumer: consumer, Label: proposeLabel(reference), Reference: reference}
		for i := 2; hasDocument(b, d.Key()) || slices.Contains(c.documents, d.Key()); i++ {
			d.Label = fmt.Sprint(proposeLabel(reference), "-", i)
		}
		added = append(added, declaration{toOption: d.ToOption})
		c.documents = append(c.documents, d.Key())
	}

	c.isMade = func(b *render.Bundle) bool {
		d := findTyped[api.Dependency](b, own.Key())
		if len(n.Replacements) == 0 {
			return d == nil
		}
		return d != nil && formatWide(d) != n.Target
	}

	rewrite := func(s declare.Source, app *outline.Node) (declare.Insertion, bool) {
		field := findOption(app, "dependencies", own.Label)
		if field != nil && len(n.Replacements) == 0 {
			return s.RemoveField(field), true
		}
		if field = findOption(field, "service"); field == nil {
			return declare.Insertion{}, false
		}
		return s.ReplaceValue(field, declare.Quote(s.Language, n.Replacements[0])), true
	}
	c.listEdits = func(b *render.Bundle) (edits []edit, _ error) {
		workload, _ := b.Find(consumer)
		for _, at := range listPositions(workload) {
			if language := outline.Detect(at.File); language != outline.CUE && language != outline.Jsonnet {
				continue
			}

			e := placeOptions(at, added, false)
			e.steps = append(e.steps, func(s declare.Source) (declare.Insertion, bool) { return rewrite(s, findApp(s, at)) })
			edits = append(edits, e)
		}
		return edits, nil
	}
	return c
}

// findOption returns the field at a path below n, which may be nil. CUE may repeat the names on the way.
func findOption(n *outline.Node, path ...string) *outline.Node {
	if n == nil || len(path) == 0 {
		return n
	}

	for _, child := range n.Children {
		var found *outline.Node
		if child.Bracket == '{' {
			found = findOption(child, path...)
		} else if child.IsField() && child.Name == path[0] {
			found = findOption(child, path[1:]...)
		}
		if found != nil {
			return found
		}
	}
	return nil
}

var invalidInLabel = regexp.MustCompile(`[^a-z0-9]+`)

// proposeLabel returns "api-example-443" for "api.example:443".
func proposeLabel(reference string) string {
	const maxLength = 50
	label := invalidInLabel.ReplaceAllString(strings.ToLower(reference), "-")
	return strings.Trim(label[:min(len(label), maxLength)], "-")
}

func hasDocument(b *render.Bundle, k object.Key) bool {
	_, ok := b.Find(k)
	return ok
}
