package transfer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/render"
)

// instance is an instance as an environment provides it.
type instance struct {
	// declared and consumers are as the programs have written them.
	declared  *access.Declaration
	consumers []*api.Dependency
	// dependency leads the tools' Job to the provider.
	dependency *api.Dependency
	class      string
	tools      *api.ClassTools
	// image is empty if it is unknown.
	image string
}

// resolveInstance finds [NAMESPACE/]NAME in an environment, and binds a Job to it.
func resolveInstance(ctx context.Context, site Site, name, job string) (*instance, error) {
	e := site.Rendered
	objects, err := listUnboundDeclarations(site)
	if err != nil {
		return nil, err
	}

	state := access.NewObjects(objects)
	declared, err := findDeclaration(state, name)
	if err != nil {
		return nil, err
	}

	lookup := &lookup{ctx: ctx, cluster: site.Cluster, documents: state}
	access.FindClassOperator(lookup, declared.Spec.Class) // it reads the classes that only the cluster has
	for _, p := range e.Spec.Providers {
		access.FindClassOperator(lookup, p.Target.Class)
	}
	dependency, err := bindDependency(buildDependency(declared, job), objects, e.Spec.Providers, lookup.fetched)
	if err := cmp.Or(lookup.err, err); err != nil {
		return nil, err
	}

	provided := applyProvider(declared, dependency)
	class := access.Find[api.ServiceClass](lookup, api.ServiceClassKind.Key("", provided.Spec.Class))
	if class == nil {
		return nil, fmt.Errorf("ServiceClass %s does not exist; add it to the project", provided.Spec.Class)
	}

	tools := cmp.Or(class.Spec.Tools, new(api.ClassTools))
	if len(tools.Check) > 0 && dependency.Spec.Target.Provisions() {
		dependency.Annotations = map[string]string{api.AnnotationRotate: api.RotateWithoutDelay}
	}

	found := &instance{declared: declared, dependency: dependency, class: class.Name, tools: tools, image: tools.Image}
	if found.image == "" || provided.Spec.Version != "" || provided.Spec.Image != "" {
		found.image = cmp.Or(access.FindServerImage(lookup, provided), found.image)
	}
	for _, d := range access.ListDependencies(state, declared.Namespace) {
		if d.Spec.Target.Use == declared.Name || access.InstanceKey(d) == declared.Key() {
			found.consumers = append(found.consumers, d)
		}
	}
	return found, lookup.err
}

// requireTools fails unless the class has the tools for a verb.
func (i *instance) requireTools(verb string) error {
	switch {
	case verb == verbExec && len(i.tools.Client) == 0:
		return fmt.Errorf("the class %s of instance %s %w", i.class, i.declared.Name, ErrNoClient)
	case verb != verbExec && len(i.tools.Dump) == 0:
		return fmt.Errorf("the class %s of instance %s has no tools to dump and load; set spec.tools in its ServiceClass, as postgres, mysql and cloudnative-pg do", i.class, i.declared.Name)
	}
	return nil
}

// HasInstance reports whether the project declares an instance with this name.
func (s Site) HasInstance(name string) (bool, error) {
	objects, err := listUnboundDeclarations(s)
	hasName := func(d *access.Declaration) bool { return d.Name == name }
	return slices.ContainsFunc(access.ListDeclarations(access.NewObjects(objects), ""), hasName), err
}

// listUnboundDeclarations returns the documents of Writ's kinds before providers have replaced any.
func listUnboundDeclarations(site Site) (objects []object.Object, _ error) {
	isListed := map[object.Key]bool{}
	for _, program := range site.Rendered.Programs {
		for _, d := range program.Bundle.Documents {
			if d.Object.Group() != api.Group {
				continue
			}

			o, err := site.place(d.Object)
			if err != nil {
				return nil, err
			}
			if !isListed[o.Key()] {
				isListed[o.Key()] = true
				objects = append(objects, o)
			}
		}
	}
	return objects, nil
}

func (s Site) place(o object.Object) (object.Object, error) {
	if s.CopyNamespace == "" || o.Namespace() == "" {
		return o, nil
	}

	moved := unstructured.Unstructured{Object: o.Tree()}
	moved.SetNamespace(s.CopyNamespace)
	return object.FromTree(moved.Object)
}

func findDeclaration(s access.State, name string) (*access.Declaration, error) {
	var matches []*access.Declaration
	var names []string
	for _, d := range access.ListDeclarations(s, "") {
		fullName := d.Namespace + "/" + d.Name
		names = append(names, fullName)
		if name == d.Name || name == fullName {
			matches = append(matches, d)
		}
	}

	slices.Sort(names)
	choices := cmp.Or(strings.Join(names, ", "), "none")
	switch len(matches) {
	case 0:
		return nil, fmt.Errorf("the project declares no instance %s; it has %s", name, choices)
	case 1:
		return matches[0], nil
	}
	return nil, fmt.Errorf("several namespaces have an instance %s; name one of %s", name, choices)
}

func buildDependency(declared *access.Declaration, job string) *api.Dependency {
	target := api.DependencyTarget{Class: declared.Spec.Class, Use: declared.Name}
	policy := ""
	if declared.Tenancy == api.InstanceShared { // a provider's class changes its name
		target = declared.Shorthand.Spec.Target
		policy = declared.Spec.DeletionPolicy
	}

	return &api.Dependency{
		Namespace: declared.Namespace, Name: job,
		Spec: api.DependencySpec{
			Consumer: api.WorkloadReference{Kind: api.Job.Kind, Name: job}, Target: target, DeletionPolicy: policy,
			BindingName: "instance", Env: &map[string]string{"WRIT_URI": "uri"},
		},
	}
}

// bindDependency leads a Dependency to its provider. The result never provisions an instance.
func bindDependency(d *api.Dependency, others []object.Object, providers []render.Provider, classes []object.Object) (*api.Dependency, error) {
	unbound, err := api.Encode(api.DependencyKind, d)
	if err != nil {
		return nil, err
	}
	bundle, err := render.FromObjects(append(slices.Clone(others), unbound)).Bind(providers, classes...)
	if err != nil {
		return nil, err
	}

	i := slices.IndexFunc(bundle.Documents, func(doc render.Document) bool { return doc.Object.Key() == unbound.Key() })
	return render.DecodeDependency(bundle.Documents[i].Object), nil
}

// applyProvider returns a declaration with the class and the name that its provider gives it.
func applyProvider(declared *access.Declaration, bound *api.Dependency) *access.Declaration {
	class := bound.Spec.NameClass()
	if class == declared.Spec.Class {
		return declared
	}

	provided := *declared
	provided.Spec = api.ServiceInstanceSpec{Class: class, Version: declared.Spec.Version}
	if declared.Shorthand != nil {
		shorthand := *declared.Shorthand
		shorthand.Spec.Target.Class = class
		provided.Name = shorthand.TargetService().Name
	}
	return &provided
}

// lookup is an access.Getter that reads from the cluster what the documents lack.
type lookup struct {
	ctx       context.Context
	cluster   *deploy.Cluster
	documents access.State

	fetched []object.Object
	// err is the first failure.
	err error
}

func (l *lookup) Get(k object.Key) (object.Object, bool) {
	if o, ok := l.documents.Get(k); ok || k.Name == "" || k.Group == api.Group && l.cluster.IsKubernetes() {
		return o, ok
	}

	o, err := l.cluster.Direct.Get(l.ctx, k)
	if err == nil {
		l.fetched = append(l.fetched, o)
	} else if !apierrors.IsNotFound(err) && l.err == nil {
		l.err = fmt.Errorf("read %s: %w", k, err)
	}
	return o, err == nil
}
