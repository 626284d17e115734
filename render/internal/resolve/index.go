package resolve

import (
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/content"
)

// The codes of the warnings.
const (
	CodeReference = "Reference"
	CodeRoute     = "ConflictingRoute"
)

// Index relates the documents of one cluster. It is not safe for concurrent use.
type Index struct {
	documents   []*document
	byNamespace map[string][]*document
	// byName has keys without a namespace, and siblings has keys without a name.
	byName, siblings map[object.Key][]definition
	byKey            map[object.Key][]definition
	// patterns are the definitions whose names are partly unknown, by kind.
	patterns map[string][]definition
	// created has the namespaces that the controllers of charts create.
	created map[string]bool
	// opaque are the documents that may create unseen objects, by the namespace of those.
	opaque         map[string][]*document
	pods, services endpoints
	routes         map[string]claim

	// mentions is filled on demand.
	mentions map[string]map[string][]*document
}

type document struct {
	render.Document
	*Facts
	// all has the references of Facts, and those in the values of an unrendered chart.
	all []reference.Reference
}

type definition struct {
	*target
	source *document
}

// NewIndex indexes documents. facts[i] belongs to documents[i].
func NewIndex(documents []render.Document, facts []*Facts) *Index {
	x := &Index{
		byNamespace: map[string][]*document{},
		byName:      map[object.Key][]definition{},
		siblings:    map[object.Key][]definition{},
		byKey:       make(map[object.Key][]definition, len(documents)),
		patterns:    map[string][]definition{},
		created:     map[string]bool{},
		opaque:      map[string][]*document{},
		pods:        endpoints{},
		services:    endpoints{},
		routes:      map[string]claim{},
		mentions:    map[string]map[string][]*document{},
	}
	for i := range documents {
		x.addDefinitions(&document{Document: documents[i], Facts: facts[i], all: facts[i].references})
	}
	for _, d := range x.documents {
		x.addReferences(d)
	}
	return x
}

func (x *Index) addDefinitions(d *document) {
	x.documents = append(x.documents, d)
	x.byNamespace[d.key.Namespace] = append(x.byNamespace[d.key.Namespace], d)
	x.pods.add(d.pods, d.isFloating())
	x.services.add(d.service, d.isFloating())
	x.addRoutes(d)
	if c := d.chart; c != nil && c.createsNamespace && (c.namespace != d.key.Namespace || d.key.Kind != "HelmRelease") {
		x.created[c.namespace] = true // a HelmRelease needs its own namespace first
	}

	for i := range d.targets {
		def := definition{&d.targets[i], d}
		k := def.key
		if def.isSeries || content.IsVariable(k.Name) {
			x.patterns[k.Kind] = append(x.patterns[k.Kind], def)
			continue
		}
		x.byKey[k] = append(x.byKey[k], def)
		x.byName[dropNamespace(k)] = append(x.byName[dropNamespace(k)], def)
		x.siblings[dropName(k)] = append(x.siblings[dropName(k)], def)
	}
}

func (x *Index) addReferences(d *document) {
	if d.chart != nil && !x.isRendered(d.chart) {
		x.opaque[d.chart.namespace] = append(x.opaque[d.chart.namespace], d)
		d.all = slices.Concat(d.all, d.chart.references)
	} else if d.isOperated {
		x.opaque[d.key.Namespace] = append(x.opaque[d.key.Namespace], d)
	}
}

// isFloating reports whether the document gets its namespace later.
func (d *document) isFloating() bool {
	return d.Unplaced || d.isUnplaced || content.IsVariable(d.key.Namespace)
}

func (d *document) isBeside(other *document) bool {
	return path.Dir(d.Origin.Pos.File) == path.Dir(other.Origin.Pos.File)
}

// find returns the definitions that a reference from d may lead to.
func (x *Index) find(d *document, k object.Key) (found []definition) {
	if exact := x.byKey[k]; len(exact) > 0 {
		return exact
	}

	anywhere := k.Namespace == "" || k.Kind == "AppProject" || d.isFloating() && k.Namespace == d.key.Namespace
	for _, def := range x.byName[dropNamespace(k)] {
		if anywhere || def.isReplicated || def.source.isFloating() {
			found = append(found, def)
		}
	}
	for _, def := range x.patterns[k.Kind] {
		if (anywhere || def.isReplicated || def.key.Namespace == k.Namespace) && def.matchesPattern(k.Name) {
			found = append(found, def)
		}
	}
	return found
}

func (t *target) matchesPattern(name string) bool {
	prefix, _, _ := strings.Cut(t.key.Name, lang.Unknown)
	if i := strings.IndexAny(prefix, "${<%"); i >= 0 {
		prefix = prefix[:i]
	}

	suffix := ""
	if i := strings.LastIndex(t.key.Name, "}"); i >= 0 {
		suffix = t.key.Name[i+1:]
	}
	return strings.HasPrefix(name, prefix) && strings.HasSuffix(name, suffix)
}

// Check returns the warnings about the document at an index, and its unresolved references
// whose targets may exist elsewhere.
func (x *Index) Check(i int) (warnings, unresolved []api.Problem) {
	d := x.documents[i]
	warnings = slices.Concat(x.checkRoutes(d), x.checkCertificate(d))

	reported := map[string]bool{}
	for _, l := range append(x.followNamespaces(d), x.listLinks(d)...) {
		if l.isResolved() || reported[l.message] {
			continue
		}

		v := l.judge()
		switch v.standing {
		case isMistake:
			warnings = append(warnings, l.describe(v))
		case mayExistElsewhere:
			unresolved = append(unresolved, l.describe(v))
		}
		reported[l.message] = v.standing != needsNoTarget
	}
	return warnings, unresolved
}

// ListScaled returns the workloads that HorizontalPodAutoscalers scale, with their names.
func (x *Index) ListScaled() map[object.Key]string {
	scaled := map[object.Key]string{}
	for _, d := range x.documents {
		for _, r := range d.references {
			if r.Is(reference.Scale) && d.key.Kind == api.Autoscaler.Kind {
				scaled[r.Target] = d.key.Name
			}
		}
	}
	return scaled
}

func dropName(k object.Key) object.Key {
	k.Name = ""
	return k
}

func dropNamespace(k object.Key) object.Key {
	k.Namespace = ""
	return k
}
