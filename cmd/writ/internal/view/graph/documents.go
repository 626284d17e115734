package graph

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// ReadDocuments builds the graph of documents, and of what the classes among them provision.
func ReadDocuments(documents []render.Document) (*Model, error) {
	objects, err := admitDocuments(documents)
	if err != nil {
		return nil, err
	}
	m := new(Model)
	return m, m.addObjects(objects)
}

// admitDocuments returns the objects of documents, and the Service that every cluster has.
func admitDocuments(documents []render.Document) ([]object.Object, error) {
	apiService := &corev1.Service{Spec: corev1.ServiceSpec{ClusterIP: api.APIServiceIP, Ports: []corev1.ServicePort{{Name: "https", Port: api.APIServicePort}}}}
	apiService.Namespace, apiService.Name = api.APIServiceNamespace, api.APIServiceName
	builtin, err := api.Encode(api.Service, apiService)
	if err != nil {
		return nil, err
	}
	objects := []object.Object{builtin}
	for _, d := range documents {
		o, err := admitDocument(d)
		if err != nil {
			return nil, err
		}
		objects = append(objects, o)
	}
	return objects, nil
}

func (m *Model) addObjects(objects []object.Object) error {
	instances, failures := access.ExpandInstances(access.NewObjects(objects))
	for _, f := range failures {
		d := f.Dependency
		if f.Code != api.CodeNotFound {
			return fmt.Errorf("expand %s %s/%s: %s", d.Kind, d.Namespace, d.Name, f.Problem)
		}
		m.notes = append(m.notes, fmt.Sprintf("%s %s/%s is not expanded: %s in these documents", d.Kind, d.Namespace, d.Name, f.Message))
	}
	m.build(append(objects, instances...))
	return nil
}

// admitDocument adds defaults, and rejects what the graph would otherwise misread or omit.
func admitDocument(d render.Document) (o object.Object, err error) {
	k, known := api.Lookup(d.Object.Group(), d.Object.Kind())
	if !known || k.Group != api.Group && !slices.ContainsFunc(inputKinds, func(k api.Kind) bool { return k.Is(d.Object) }) {
		return d.Object, nil
	}
	problems := admission.Strict(k, d.Object)
	if len(problems) == 0 {
		if o, err = admission.Default(k, d.Object); err == nil && k.Group == api.Group {
			problems = admission.Validate(k, o, object.Object{})
		}
	}
	if len(problems) > 0 {
		return o, fmt.Errorf("%s: %s: %s", d.Origin.Field(problems[0].Path), d.Object.Key(), problems[0])
	}
	return o, err
}
