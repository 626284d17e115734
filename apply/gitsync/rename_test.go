package gitsync_test

import (
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

func TestCommitRenamesRelease(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	both := configMap("a", "red") + configMap("b", "red")
	w.commit(both)
	w.source("shop", defaults)
	key := api.ConfigMap.Key("default", "a")
	uid := w.get(key).Meta().UID

	for _, step := range []struct {
		name, manifests, message string
		releases                 int
	}{
		{"store", both, "", 1},
		{"market", configMap("a", "red"), "left behind: release default/store", 2},
		{"store", both, "", 1},
	} {
		w.repo.Commit(map[string]string{"writ.yaml": "name: " + step.name + "\n", "manifests.yaml": step.manifests})
		wantReady(t, w.sync("shop", unchanged), true, "Succeeded", step.message)

		releases, err := w.client.List(t.Context(), api.ReleaseKind, api.ListOptions{})
		check(t, err)
		if len(releases.Items) != step.releases {
			t.Errorf("%s: got %d releases, want %d", step.name, len(releases.Items), step.releases)
		}

		w.paint("a", "blue")
		w.sync("shop", unchanged)
		if w.color("a") != "red" || w.get(key).Meta().UID != uid {
			t.Errorf("%s: the object was replaced, or its drift was not corrected", step.name)
		}
	}
}
