package custody

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Store is a place that may have data.
type Store struct {
	// Instance is nil for an existing service. If the instance is compiled or belongs to
	// another release, only its name and its class are set.
	Instance *access.Declaration
	// Source is the object that declares the store, or else the first that uses it.
	Source object.Key

	id string
	// isDeclared says that the store is an instance of this release.
	isDeclared, mayHaveData bool
	uses                    []Use
}

// String describes the store. It is the same on both targets for an instance.
func (s *Store) String() string { return s.id }

// Key identifies a store that has uses, alike on both targets.
func (s *Store) Key() object.Key {
	if s.Instance != nil {
		return s.Instance.Key()
	}
	return s.uses[0].Dependency
}

// Use is a Dependency on a store.
type Use struct {
	Dependency object.Key
	Store      *Store

	consumer object.Key
	// kind is the class, or for a compiled Dependency the type of its binding.
	kind string
}

// nameRole returns what the library calls a Dependency within its app.
func (u Use) nameRole() string { return strings.TrimPrefix(u.Dependency.Name, u.consumer.Name+"-") }

// version has the stores and the uses of one version of a release.
type version struct {
	state        access.State
	stores       map[string]*Store
	uses         []Use
	byDependency map[object.Key]Use
	workloads    map[object.Key]bool
	// owners has the instance of each object that is generated for one.
	owners map[object.Key]*Store
}

func readVersion(objects []object.Object) *version {
	v := &version{
		state: IndexDeclarations(objects), stores: map[string]*Store{}, byDependency: map[object.Key]Use{},
		workloads: map[object.Key]bool{}, owners: map[object.Key]*Store{},
	}
	for _, d := range access.ListDeclarations(v.state, "") {
		v.addDeclared(d)
	}
	for _, o := range objects {
		v.addGenerated(o)
	}

	for _, o := range objects {
		if access.IsWorkload(o) {
			v.workloads[o.Key()] = true
		}
		v.addUse(o)
	}
	return v
}

// IndexDeclarations returns the objects of Writ's own kinds.
func IndexDeclarations(objects []object.Object) access.State {
	return access.NewObjects(slices.DeleteFunc(slices.Clone(objects), func(o object.Object) bool { return o.Group() != api.Group }))
}

// ensureStore returns the store with an ID. A new store is assumed to have data.
func (v *version) ensureStore(id string, source object.Key) *Store {
	if v.stores[id] == nil {
		v.stores[id] = &Store{id: id, Source: source, mayHaveData: true}
	}
	return v.stores[id]
}

func (v *version) ensureInstance(class, name string, source object.Key) *Store {
	s := v.ensureStore(fmt.Sprintf("the %s instance %s/%s", class, source.Namespace, name), source)
	if s.Instance == nil {
		s.Instance = &access.Declaration{Namespace: source.Namespace, Name: name, Spec: api.ServiceInstanceSpec{Class: class}}
	}
	return s
}

func (v *version) addDeclared(d *access.Declaration) {
	s := v.ensureInstance(d.Spec.Class, d.Name, d.Source())
	s.Instance = d
	s.isDeclared = true

	source, _ := v.state.Get(d.Source())
	objects := access.ReadInstanceStatus(source).Provisioned
	if len(objects) == 0 {
		provisions, _ := access.ExpandDeclaration(v.state, d, nil) // an unknown class may have data
		objects = access.ListProvisioned(provisions)
	}
	s.mayHaveData = len(objects) == 0 || slices.ContainsFunc(objects, func(o api.ProvisionedObject) bool { return isStateful(o.Kind) })
}

func isStateful(kind string) bool {
	return kind == api.PersistentVolumeClaim.Kind || kind == api.StatefulSet.Kind
}

// addGenerated adds an object that a Blueprint has made a document of the release.
func (v *version) addGenerated(o object.Object) {
	class, name, isGenerated := strings.Cut(o.Meta().Annotations[api.AnnotationInstance], "/")
	if !isGenerated {
		return
	}

	s := v.ensureInstance(class, name, o.Key())
	v.owners[o.Key()] = s
	if !s.isDeclared {
		s.isDeclared = true
		s.mayHaveData = false
	}

	holdsData := access.HoldsInstanceData(o) && !api.Secret.Is(o)
	s.mayHaveData = s.mayHaveData || holdsData || isStateful(o.Kind())
	if holdsData {
		s.Source = o.Key()
	}
}

// addUse adds a Dependency on a class, or the Secret that it is compiled to.
func (v *version) addUse(o object.Object) {
	provider := DescribeProvider(o)
	if provider == "" {
		return
	}

	var use Use
	if d := render.DecodeDependency(o); d != nil {
		use = v.readDeclaredUse(d)
	} else {
		use = v.readCompiledUse(o)
	}
	use.Dependency = api.DependencyKind.Key(o.Namespace(), lower.TrimBindingPrefix(o))
	if use.Store == nil {
		use.Store = v.ensureStore(provider, o.Key())
	}

	use.Store.uses = append(use.Store.uses, use)
	v.uses = append(v.uses, use)
	v.byDependency[use.Dependency] = use
}

func (v *version) readDeclaredUse(d *api.Dependency) Use {
	use := Use{consumer: access.ConsumerKey(d), kind: d.Spec.NameClass()}
	if d.Spec.Target.Provisions() {
		use.Store = v.ensureInstance(d.Spec.Target.Class, d.TargetService().Name, api.DependencyKind.Key(d.Namespace, d.Name))
	} else if d.Spec.Binding != nil {
		use.Store = v.findOperated(d.Namespace, lower.NewLogin(d.Spec.Binding))
	}
	return use
}

func (v *version) readCompiledUse(secret object.Object) Use {
	entries := lower.ReadBindingEntries(secret)
	namespace, service, _ := strings.Cut(entries["provider"], "/")

	return Use{
		Store:    cmp.Or(v.findOperated(secret.Namespace(), lower.ReadLogin(secret)), v.owners[api.Service.Key(namespace, service)]),
		consumer: lower.ParseConsumer(secret.Meta().Annotations[lower.AnnotationConsumer]),
		kind:     entries["type"],
	}
}

// findOperated returns the operator's instance that makes a login, or nil.
func (v *version) findOperated(namespace string, login lower.Login) *Store {
	if len(login.Resources) == 0 {
		return nil
	}
	return v.owners[login.Resources[0].Key(namespace)]
}
