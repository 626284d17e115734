package history

import (
	"bytes"
	"compress/gzip"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

func TestInputsOfOlderRecords(t *testing.T) {
	for kind, want := range map[string]string{"Secret": render.Redacted, "ConfigMap": "made-up"} {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, _ = w.Write([]byte(`[{"apiVersion":"v1","kind":"` + kind + `","metadata":{"name":"a"},"data":{"url":""}}]`))
		_ = w.Close()
		r := Revision{ReleaseRevision: &api.ReleaseRevision{}}
		r.Spec.Inputs, r.Spec.Documents = map[string]string{"pw": "made-up"}, packed.Bytes()
		b, err := r.LoadBundle(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if history, rollback := r.PublicInputs()["pw"], b.PublicInputs()["pw"]; history != want || rollback != want {
			t.Errorf("%s: history has %q and a rollback %q, want %q", kind, history, rollback, want)
		}
	}
}
