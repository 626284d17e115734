package render

import (
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/annotation"
)

// ExpandShorthands returns the bundle with a ServiceInstance and a use of it in the place of each
// Dependency on a dedicated or shared instance. [Bundle.Bind] includes it. The Digest stays.
func (b *Bundle) ExpandShorthands() (*Bundle, error) {
	x := &binder{documents: slices.Clone(b.Documents)}
	if x.expandShorthands(nil); !x.isChanged {
		return b, x.errs.Err()
	}
	return b.WithDocuments(x.documents), x.errs.Err()
}

func (x *binder) expandShorthands(classes []object.Object) {
	state := x.indexDeclarations(classes)
	first := map[object.Key]*api.Dependency{} // by instance

	for i, doc := range x.documents {
		d := access.ReadDeclaration(doc.Object)
		if d == nil || d.Shorthand == nil {
			continue
		}

		_, isNamed := state.Get(d.Key())
		problem := access.CheckOverruled(state, d.Shorthand)
		if earlier := first[d.Key()]; earlier != nil {
			problem = access.CheckSharing(state, d, []*api.Dependency{earlier})
		} else if !isNamed {
			first[d.Key()] = d.Shorthand
			x.addImplied(doc, d)
		}

		if problem != nil {
			x.report(doc, *problem)
		}
		x.edit(&x.documents[i], func(tree map[string]any) error {
			unstructured.RemoveNestedField(tree, "spec", "deletionPolicy")
			unstructured.RemoveNestedField(tree, "spec", "target", "instance")
			unstructured.RemoveNestedField(tree, "spec", "target", "key")
			unstructured.RemoveNestedField(tree, "spec", "target", "params")
			return unstructured.SetNestedField(tree, d.Name, "spec", "target", "use")
		})
	}
}

// addImplied adds the ServiceInstance of a shorthand, whose fields keep their positions.
func (x *binder) addImplied(shorthand Document, d *access.Declaration) {
	instance := api.ServiceInstance{Spec: d.Spec}
	instance.Namespace, instance.Name = d.Namespace, d.Name
	instance.Annotations = map[string]string{api.AnnotationImplied: d.Tenancy}
	if wave, _ := annotation.ParseWave(shorthand.Object); wave != 0 { // the checks report an invalid one
		instance.Annotations[annotation.Wave] = strconv.Itoa(wave)
	}

	o, err := api.Encode(api.ServiceInstanceKind, &instance)
	if err != nil {
		x.report(shorthand, api.Problem{Code: api.CodeInvalid, Message: err.Error()})
		return
	}

	written := shorthand.Origin.Value().Get("spec")
	spec := written.Get("target")
	if policy, ok := written.Field("deletionPolicy"); ok {
		spec = spec.With("deletionPolicy", policy)
	}

	source := lang.Value{Pos: shorthand.Origin.Value().Pos}.With("spec", spec)
	origin := NewOrigin(shorthand.Origin.Pos, shorthand.Origin.Path, source)
	x.documents = append(x.documents, Document{Object: o, Origin: origin, Unplaced: shorthand.Unplaced})
}
