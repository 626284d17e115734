package change

import (
	"testing"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

// Kubernetes gives the defaults of an object without managers to this one, when
// the object gets its mark.
func TestFieldsFromBeforeTheFirstApplyAreDefaults(t *testing.T) {
	live, err := object.Parse([]byte(`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"a","labels":{"b":"c"},"managedFields":[
		{"manager":"before-first-apply","operation":"Update","apiVersion":"v1","fieldsType":"FieldsV1","fieldsV1":{"f:metadata":{"f:labels":{"f:b":{}}}}}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	drift := classifyDrift(api.Namespace.Key("", "a"), []diff.Change{{Path: ".metadata.labels.b", New: "c"}}, live.Tree())
	if len(drift) != 1 || drift[0].Class != plan.DefaultedField {
		t.Errorf("got %+v, want a default", drift)
	}
}
