package backups

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/restoreplan"
)

// The standard classes set their logins at every start, so they open data with any passwords.
// Another Blueprint may store a generated value in its data. Such values depend on the origin
// of the namespace, and return when the Namespace object is restored.

// classLabel names the class of a provisioned claim.
const classLabel = "app.kubernetes.io/component"

// explainGeneratedValues returns a warning if a claim's data will not match its instance's
// generated values, or "".
func (r *restorer) explainGeneratedValues(ctx context.Context, f forecast) string {
	claim := f.saved.ClaimObject
	if claim == nil || !r.generatesValues(claim.Labels[classLabel]) {
		return ""
	}

	key := api.Namespace.Key("", claim.Namespace)
	live, err := r.client.Get(ctx, key)
	saved, isSaved := r.findSavedObject(key)
	if err != nil || !isSaved || restoreplan.FindOrigin(live) == restoreplan.FindOrigin(saved) {
		return "" // A namespace that is gone returns with its origin.
	}

	plan := r.result.Plan
	restoresOrigin := plan != nil && slices.ContainsFunc(plan.Objects, func(o apply.ObjectPlan) bool { return o.Key == key })
	switch {
	case f.writesData() && !restoresOrigin:
		return fmt.Sprintf("the namespace was created again, so the passwords that the Blueprint of %s generates may not open the backup's data; first restore them with --object namespace/%s", f.description, claim.Namespace)
	case !f.writesData() && restoresOrigin:
		return fmt.Sprintf("the passwords that the Blueprint of %s generates return to the backup's, and may not open its present data; add --replace, or restore only other objects with --object", f.description)
	}
	return ""
}

// generatesValues reports whether the saved Blueprint of a class has a generated value.
func (r *restorer) generatesValues(className string) bool {
	class := decodeSaved[api.ServiceClass](r, api.ServiceClassKind.Key("", className))
	if class == nil {
		return false
	}

	blueprint := decodeSaved[api.Blueprint](r, api.BlueprintKind.Key("", class.Spec.Blueprint))
	return blueprint != nil && slices.ContainsFunc(blueprint.Spec.Objects, func(o runtime.RawExtension) bool {
		return bytes.Contains(o.Raw, []byte(`"$generate"`))
	})
}

func (r *restorer) findSavedObject(key object.Key) (_ object.Object, ok bool) {
	i := slices.IndexFunc(r.result.Objects, func(o object.Object) bool { return o.Key() == key })
	if i < 0 {
		return object.Object{}, false
	}
	return r.result.Objects[i], true
}

// decodeSaved returns nil if the backup has no such object.
func decodeSaved[T any](r *restorer, key object.Key) *T {
	o, isSaved := r.findSavedObject(key)
	if !isSaved {
		return nil
	}

	typed, _ := api.Decode[T](o) // The server has validated it.
	return typed
}
