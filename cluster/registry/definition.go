package registry

import (
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/custom"
	"github.com/writ-dev/writ/cluster/object"
)

// defined refuses objects of a kind whose definition is going, and makes the
// write depend on it.
func (t *tx) defined(k api.Kind, name string) error {
	c, err := t.custom(k)
	if err != nil {
		return err
	}
	key := api.Definition.Key("", c.Definition)
	def, ok := t.get(key)
	if !ok || def.Meta().DeletionTimestamp != "" {
		e := apierrors.NewMethodNotSupported(resourceOf(k), "create")
		e.ErrStatus.Message = fmt.Sprintf("create of %s %q is not allowed while its CustomResourceDefinition is terminating", k.Resource, name)
		return e
	}
	if rev := t.revision(key); rev != 0 {
		t.relied[key] = rev
	}
	return nil
}

// restore stores all objects of a kind in another version, together with the
// definition that says so.
func (t *tx) restore(k api.Kind, version string) error {
	list := t.objectsOf(k, "")
	if len(list) >= maxOperations {
		return apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("%d objects need migration to storage version %s, but the transaction limit is %d", len(list), version, maxOperations))
	}
	k.Version = version
	for _, o := range list {
		tree := o.Tree()
		delete(metadata(tree), "resourceVersion")
		tree["apiVersion"] = k.APIVersion()
		next, err := object.FromTree(tree)
		if err != nil {
			return apierrors.NewInternalError(err)
		}
		t.stage(o.Key(), next)
	}
	return nil
}

// admitDefinition completes a definition and says that it is served.
func (t *tx) admitDefinition(tree map[string]any, old object.Object) error {
	spec := child(tree, "spec")
	names := child(spec, "names")
	kind, _ := names["kind"].(string)
	if s, _ := names["singular"].(string); s == "" && kind != "" {
		names["singular"] = strings.ToLower(kind)
	}
	if s, _ := names["listKind"].(string); s == "" && kind != "" {
		names["listKind"] = kind + "List"
	}
	if spec["conversion"] == nil {
		spec["conversion"] = map[string]any{"strategy": "None"}
	}
	o, err := object.FromTree(tree)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	c, ps := custom.NewFromUpdate(o, old)
	if len(ps) > 0 {
		return invalid(api.Definition, keyName(o), ps)
	}
	for _, other := range t.customs().Kinds() {
		if other.Group == c.Group && other.Kind.Kind == c.Kind.Kind && other.Definition != o.Name() {
			return invalid(api.Definition, keyName(o), problem(api.CodeDuplicate, ".spec.names.kind", "%s is defined by %s", kind, other.Definition))
		}
	}
	if !old.IsZero() {
		was := child(old.Tree(), "spec")
		if was["scope"] != spec["scope"] {
			ps = append(ps, problem(api.CodeImmutable, ".spec.scope", "cannot be changed")...)
		}
		if child(was, "names")["kind"] != kind {
			ps = append(ps, problem(api.CodeImmutable, ".spec.names.kind", "cannot be changed")...)
		}
		if len(ps) > 0 {
			return invalid(api.Definition, keyName(o), ps)
		}
		if before, ok := t.customs().Lookup(c.Group, kind); ok && before.Version != c.Version {
			if err := t.restore(before.Kind, c.Version); err != nil {
				return err
			}
		}
	}
	status := child(tree, "status")
	status["acceptedNames"], status["storedVersions"] = names, []any{c.Version}
	if status["conditions"] == nil {
		now := t.now.Format(time.RFC3339)
		condition := func(kind, reason, message string) any {
			return map[string]any{"type": kind, "status": "True", "reason": reason, "message": message, "lastTransitionTime": now}
		}
		status["conditions"] = []any{condition("NamesAccepted", "NoConflicts", "no conflicts found"), condition("Established", "InitialNamesAccepted", "the initial names have been accepted")}
	}
	return nil
}
