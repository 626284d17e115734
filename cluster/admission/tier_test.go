package admission

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/object"
)

func TestTier(t *testing.T) {
	const plain, batch = `spec: {restartPolicy: Never}`, `{metadata: {annotations: {writ.dev/tier: batch}}, spec: {restartPolicy: Never}}`
	for _, c := range []struct{ doc, old, new, want string }{
		{aPod, "", batch, ""},
		{aPod, batch, batch, ""},
		{aPod, batch, plain, "cannot be changed"},
		{aPod, plain, batch, "cannot be changed"},
		{aPod, "", strings.Replace(batch, "batch", "Batch", 1), `must be "batch"`},
		{aDeployment, "", `spec: {template: {metadata: {annotations: {writ.dev/tier: batch}}}}`, "run to completion"},
	} {
		new, old := built(t, c.doc, c.new), object.Object{}
		if c.old != "" {
			old = built(t, c.doc, c.old).object
		}
		if got := strings.Join(lines(Reserved(new.kind, new.object, old)), "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s after %q: got %q, want %q", c.new, c.old, got, c.want)
		}
	}
}
