package apply_test

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

func TestHookReplacesWhatHelmHasLeft(t *testing.T) {
	migration := buildHookJob("migrate", "pre-upgrade")
	ofAnother := strings.Replace(migration, `"metadata":{`, `"metadata":{"labels":{"app.kubernetes.io/instance":"other"},`, 1)

	tests := map[string]struct {
		live, status string
		isReplaced   bool
	}{
		"finished":         {live: migration, isReplaced: true},
		"running":          {live: migration, status: `{"active":1,"startTime":"2026-01-01T00:00:00Z"}`},
		"ordinary Job":     {live: job("migrate", "")},
		"another instance": {live: ofAnother},
		"another release":  {live: strings.Replace(migration, `"annotations":{`, `"annotations":{"`+api.AnnotationHookRun+`":"default/other/1",`, 1)},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.apply(bundle(t, configMap("settings", "k", "1")))
			if left := w.create(test.live); test.status != "" {
				w.replaceStatus(left.Key(), test.status)
			}

			_, err := apply.Compute(t.Context(), w.user, bundle(t, configMap("settings", "k", "2"), migration), apply.Options{Release: "app"})
			if test.isReplaced {
				w.check(err)
			} else if err == nil || !strings.Contains(err.Error(), "is not part of this release") {
				t.Errorf("got %v, want a refusal", err)
			}
		})
	}
}
