package gitsync_test

import (
	"fmt"
	"testing"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestIgnoredAndAddedFields(t *testing.T) {
	w := newWorld(t)
	w.commit(configMap("a", "red") + configMap("b", "red"))
	w.source("shop", func(s *api.SourceSpec) {
		s.IgnoreFields = []api.SourceIgnoreRule{{Name: "a", Paths: []string{".data.color"}}}
	})
	w.paint("a", "blue")
	b := api.ConfigMap.Key("default", "b")
	w.change(b, func(o object.Object) object.Object {
		return w.setField(o, "data", map[string]any{"color": "blue", "added": "x"})
	})
	wantReady(t, w.sync("shop", unchanged), true, "Succeeded", "")
	if data := fmt.Sprint(w.get(b).Tree()["data"]); w.color("a") != "blue" || data != "map[color:red]" {
		t.Errorf("a is %s, b has %s", w.color("a"), data)
	}
}

func (w *world) setField(o object.Object, name string, value map[string]any) object.Object {
	tree := o.Tree()
	tree[name] = value
	o, err := object.FromTree(tree)
	if err != nil {
		w.t.Fatal(err)
	}
	return o
}

func TestHookJobs(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	for _, c := range []struct{ phase, condition, reason, color string }{
		{"PreSync", "Complete", "Succeeded", "red"},
		{"PreSync", "Failed", "HookFailed", ""},
		{"PostSync", "Complete", "Succeeded", "red"},
		{"PostSync", "Failed", "HookFailed", "red"},
	} {
		t.Run(c.phase+c.condition, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.commit(configMap("a", "red") + `---
{apiVersion: batch/v1, kind: Job, metadata: {name: j, annotations: {argocd.argoproj.io/hook: ` + c.phase + `}},
  spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "i:1"}]}}}}`)
			wantReady(t, w.source("shop", func(s *api.SourceSpec) { s.Drift = "report" }), false, gitsync.Progressing, "waiting for hook")
			status := map[string]any{"conditions": []any{map[string]any{"type": c.condition, "status": "True"}}}
			if _, err := w.client.UpdateStatus(t.Context(), w.setField(w.get(api.Job.Key("default", "j")), "status", status)); err != nil {
				t.Fatal(err)
			}
			s := w.sync("shop", unchanged)
			wantReady(t, s, c.reason == "Succeeded", c.reason, "")
			if w.color("a") != c.color || (s.Status.AppliedRevision == "") != (c.color == "") {
				t.Errorf("a is %q, status %+v", w.color("a"), s.Status)
			}
		})
	}
}
