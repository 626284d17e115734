package registry

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A changed Blueprint or ServiceClass is applied to each of its instances
// separately, so that nothing in one namespace keeps it from the others.

// authorizeBlueprint requires that the writer of a Blueprint, or of a class that
// names it, may create its objects wherever it can be provisioned.
func (t *tx) authorizeBlueprint(k api.Kind, written object.Object) error {
	name := written.Name()
	if k.Kind == api.ServiceClassKind.Kind {
		name = access.Find[api.ServiceClass](view{t}, written.Key()).Spec.Blueprint
	}
	b := access.Find[api.Blueprint](view{t}, api.BlueprintKind.Key("", name))
	if b == nil || !t.u.isRestricted() {
		return nil
	}
	for _, raw := range b.Spec.Objects {
		var head metav1.TypeMeta
		_ = object.Decode(raw.Raw, &head) // admission has expanded it
		kind, isServed := t.lookup(head.GroupVersionKind().Group, head.Kind)
		if !isServed {
			kind = api.Kind{Group: head.GroupVersionKind().Group, Resource: "*"}
		}
		if !t.may("create", kind, "", "") {
			return apierrors.NewForbidden(resourceOf(k), written.Name(), fmt.Errorf("user %q cannot create %s in all namespaces, as Blueprint %s does", t.u.Name, kind.Resource, name))
		}
	}
	return nil
}

// authorizeImage requires that a user who chooses an instance's image could run it in a pod anyway.
func (t *tx) authorizeImage(d *access.Declaration) error {
	if d.Spec.Image == "" || !t.u.isRestricted() || t.may("create", api.Pod, d.Namespace, "") {
		return nil
	}
	return apierrors.NewForbidden(resourceOf(api.ServiceInstanceKind), d.Name, fmt.Errorf("user %q cannot create pods, and so cannot choose an image", t.u.Name))
}

// updateInstances provisions again what depends on the staged classes, and says in
// the warnings of the cause what that writes and which instances stay behind.
func (t *tx) updateInstances(cause *outcome) error {
	unrelated := len(t.order)
	outdated := map[object.Key]bool{}
	var failures []string
	for _, d := range t.listOriginalDeclarations() {
		before, _ := access.ExpandDeclaration(t.snap, d, nil)
		if !t.isClassStaged(d.Spec.Class) && !slices.ContainsFunc(before, func(p access.Provision) bool { return t.isClassStaged(p.Declaration.Spec.Class) }) {
			continue
		}
		failure, err := t.updateInstance(d)
		if failure != "" {
			err = cmp.Or(err, t.findClassFault(d.Spec.Class, cause.key))
			outdated[d.Key()] = true
			failures = append(failures, fmt.Sprintf("the instance of %s %s/%s is not updated: %s", d.Source().Kind, d.Namespace, d.Source().Name, failure))
		}
		if err != nil {
			return err
		}
	}
	for _, key := range t.order[unrelated:] {
		switch s := t.staged[key]; {
		case key.Group == recordGroup || outdated[access.ReadInstanceKey(s.next)]:
		case s.next.IsZero() || s.next.Meta().DeletionTimestamp != "":
			cause.warnings = append(cause.warnings, "also deletes the provisioned "+key.String())
		case s.live.IsZero() || !slices.Equal(bare(s.live), bare(s.next)):
			cause.warnings = append(cause.warnings, "also writes the provisioned "+key.String())
		}
	}
	cause.warnings = append(cause.warnings, failures...) // last, where they are seen
	return nil
}

// listOriginalDeclarations returns the instances of all open namespaces, except the instances
// that only Blueprints ask for.
func (t *tx) listOriginalDeclarations() []*access.Declaration {
	sources := slices.Collect(t.each(api.Group, api.ServiceInstanceKind.Kind, ""))
	for o := range t.each(api.Group, api.DependencyKind.Kind, "") {
		if d := access.ReadDeclaration(o); d != nil && len(t.buildChain(d)) == 1 {
			sources = append(sources, o)
		}
	}

	return slices.DeleteFunc(access.ListDeclarations(access.NewObjects(sources), ""), func(d *access.Declaration) bool {
		return t.namespaceOpen(api.ServiceInstanceKind, d.Namespace, d.Name) != nil
	})
}

func (t *tx) isClassStaged(name string) bool {
	key := api.ServiceClassKind.Key("", name)
	class := access.Find[api.ServiceClass](view{t}, key)
	return class != nil && (t.staged[key] != nil || t.staged[api.BlueprintKind.Key("", class.Spec.Blueprint)] != nil)
}

// updateInstance brings an instance's closure up to date. If it cannot, the closure
// stays as it is, and failure is the message of its new condition.
func (t *tx) updateInstance(d *access.Declaration) (failure string, err error) {
	err = t.try(func() error {
		if err := t.provisionClosure(d); err != nil {
			return err
		}
		return t.probe(func() error { return t.chargeNamespace(d.Namespace) })
	})
	if err == nil {
		return "", nil
	}
	failure = err.Error()
	if e, ok := err.(apierrors.APIStatus); ok && e.Status().Details != nil && len(e.Status().Details.Causes) > 0 {
		cause := e.Status().Details.Causes[0]
		if failure = cause.Message; strings.HasPrefix("."+cause.Field, d.Path()+".params") {
			failure = cause.Field + ": " + failure
		}
	}

	return failure, t.publishInstanceStatus(d, func(s *api.ServiceInstanceStatus) {
		meta.SetStatusCondition(&s.Conditions, metav1.Condition{
			Type: api.ConditionOutdated, Status: metav1.ConditionTrue, Reason: "UpdateFailed", Message: failure, LastTransitionTime: metav1.NewTime(t.now),
		})
	})
}

// findClassFault returns an error if the transaction breaks an instance with default
// parameters in an empty namespace, which no tenant can bring about.
func (t *tx) findClassFault(class string, cause object.Key) error {
	problems := t.validateDefaultInstance(view{t}, class)
	if len(problems) == 0 || problems[0].Code == api.CodePort || len(t.validateDefaultInstance(t.snap, class)) > 0 {
		return nil
	}
	k, _ := api.Lookup(cause.Group, cause.Kind)
	return invalid(k, cause.Name, problems)
}

func (t *tx) validateDefaultInstance(s access.State, class string) []api.Problem {
	var classes []object.Object
	for _, k := range []api.Kind{api.ServiceClassKind, api.BlueprintKind} {
		classes = slices.AppendSeq(classes, s.List(k.Group, k.Kind, ""))
	}
	d := &access.Declaration{Namespace: metav1.NamespaceDefault, Name: class, Tenancy: api.InstanceNamed, Spec: api.ServiceInstanceSpec{Class: class}}
	provisions, problems := access.ExpandDeclaration(access.NewObjects(classes), d, nil)
	for _, p := range provisions {
		for _, o := range p.Objects {
			k, _ := api.Lookup(o.Group(), o.Kind())
			for _, found := range validateDocument(k, o) {
				problems = append(problems, problem(api.CodeClosure, ".spec", "an instance of class %s would have an invalid %s: %s", class, k.Kind, found)...)
			}
		}
	}
	return problems
}

// validateDocument applies the rules for a new object that need no other.
func validateDocument(k api.Kind, o object.Object) []api.Problem {
	if problems := admission.Strict(k, o); len(problems) > 0 {
		return problems
	}
	tree := o.Tree()
	admission.DefaultTree(k, tree)
	o, err := object.FromTree(tree)
	if err != nil {
		return problem(api.CodeInvalid, "", "%v", err)
	}
	return admission.ValidateForWrit(k, o, tree, object.Object{}).Problems
}
