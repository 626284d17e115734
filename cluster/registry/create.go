package registry

import (
	"encoding/json"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// namespaceFinalizer in a Namespace's spec.finalizers keeps it until its
// content is gone.
const namespaceFinalizer = "kubernetes"

// NamespaceTerminating is the cause of creations refused for it.
const NamespaceTerminating = metav1.CauseType("NamespaceTerminating")

// create stages a new object.
func (t *tx) create(o object.Object, validation string) (outcome, error) {
	k, err := t.identify(o)
	if err != nil {
		return outcome{}, err
	}
	if o.Meta().ResourceVersion != "" {
		return outcome{}, apierrors.NewBadRequest("resourceVersion should not be set on objects to be created")
	}
	tree, err := t.shape(k, o, validation)
	if err != nil {
		return outcome{}, err
	}
	return t.createShaped(k, tree, t.own)
}

// createShaped stages a new object of the right form. own notes whose its fields
// are, before it has defaults, which are nobody's.
func (t *tx) createShaped(k api.Kind, tree map[string]any, own func(api.Kind, map[string]any) error) (outcome, error) {
	t.stamp(k, tree)
	t.continueWorkload(k, tree)
	namespace, _ := metadata(tree)["namespace"].(string)
	if err := t.namespaceOpen(k, namespace, treeName(tree)); err != nil {
		return outcome{}, err
	}
	if k.Custom {
		if err := t.defined(k, treeName(tree)); err != nil {
			return outcome{}, err
		}
	}
	if err := t.name(k, tree); err != nil {
		return outcome{}, err
	}
	if err := own(k, tree); err != nil {
		return outcome{}, err
	}
	if prepare := findHooks(k.Group, k.Kind).prepare; prepare != nil {
		if err := prepare(t, tree); err != nil {
			return outcome{}, err
		}
	}
	next, err := t.admit(k, tree, object.Object{})
	if err != nil {
		return outcome{}, err
	}
	if err := t.authorizeOwners(k, next, object.Object{}); err != nil {
		return outcome{}, err
	}
	if next, err = t.recordAdoption(k, next, object.Object{}); err != nil {
		return outcome{}, err
	}
	if _, taken := t.get(next.Key()); taken {
		return outcome{}, apierrors.NewAlreadyExists(resourceOf(k), next.Name())
	}
	if next, err = t.allocate(k, next, object.Object{}); err != nil {
		return outcome{}, err
	}
	if err := t.judge(k, "", next, object.Object{}); err != nil {
		return outcome{}, err
	}
	if k.Kind == api.EventKind.Kind && k.Group == "" {
		t.limitEvents(next.Namespace())
	}
	t.stage(next.Key(), next)
	return outcome{key: next.Key(), object: next, created: true}, nil
}

// stamp sets what the server owns in a new object.
func (t *tx) stamp(k api.Kind, tree map[string]any) {
	m := metadata(tree)
	for _, f := range []string{"resourceVersion", "deletionTimestamp", "deletionGracePeriodSeconds", "generation"} {
		delete(m, f)
	}
	m["uid"] = t.r.o.NewUID()
	m["creationTimestamp"] = t.now.Format(time.RFC3339)
	if (k.Status || k.Custom) && k.GVK() != api.Namespace.GVK() {
		m["generation"] = json.Number("1")
	}
	// An agent registers its node together with what it found.
	if k.Status && k.GVK() != api.Node.GVK() {
		delete(tree, "status")
	}
	if phase := findHooks(k.Group, k.Kind).initialPhase; phase != "" {
		tree["status"] = map[string]any{"phase": phase}
	}
}

// namespaceOpen refuses objects in namespaces that are not there or are going.
func (t *tx) namespaceOpen(k api.Kind, namespace, name string) error {
	if !k.Namespaced {
		return nil
	}
	key := api.Namespace.Key("", namespace)
	ns, ok := t.get(key)
	if !ok {
		return notFound(api.Namespace, namespace)
	}
	if rev := t.revision(key); rev != 0 {
		t.relied[key] = rev
	}
	if ns.Meta().DeletionTimestamp == "" {
		return nil
	}
	e := apierrors.NewForbidden(resourceOf(k), name, fmt.Errorf("unable to create new content in namespace %s because it is being terminated", namespace))
	e.ErrStatus.Details.Causes = append(e.ErrStatus.Details.Causes, metav1.StatusCause{
		Type: NamespaceTerminating, Message: fmt.Sprintf("namespace %s is being terminated", namespace), Field: "metadata.namespace"})
	return e
}

// name makes a name from generateName.
func (t *tx) name(k api.Kind, tree map[string]any) error {
	m := metadata(tree)
	name, _ := m["name"].(string)
	prefix, _ := m["generateName"].(string)
	namespace, _ := m["namespace"].(string)
	if name == "" && prefix != "" {
		// Names are at most 63 long so that they fit everywhere; the prefix gives way.
		prefix = prefix[:min(len(prefix), 58)]
		for range 8 {
			name = prefix + t.r.o.NewSuffix()
			if _, taken := t.get(k.Key(namespace, name)); !taken {
				break
			}
		}
		m["name"] = name
	}
	if name == "" {
		return invalid(k, "", problem(api.CodeRequired, ".metadata.name", "name or generateName is required"))
	}
	if k.Kind == api.Namespace.Kind && k.Group == "" {
		child(m, "labels")["kubernetes.io/metadata.name"] = name
	}
	return nil
}
