package image

import (
	"os"
	"path/filepath"
	"testing"
)

func TestUnsyncedTreeIsNotUsed(t *testing.T) {
	s := open(t)
	stored := putLayers(t, s, "app", archive(t, file("data", "content")))
	old := filepath.Join(s.dir, "rootfs", "v2-"+stored.Digest[len("sha256:"):]+"-"+idMappingKey())
	check(t, os.Mkdir(old, 0o700))
	check(t, os.WriteFile(filepath.Join(old, "data"), nil, 0o644))
	release := must(HoldLayer(t.Context(), old))
	for _, inUse := range []bool{true, false} {
		root := must(s.Unpack(t.Context(), "app"))
		if got := must(os.ReadFile(filepath.Join(root.Layers[0], "data"))); string(got) != "content" {
			t.Errorf("got %q from the damaged tree", got)
		}
		if _, err := os.Stat(old); (err == nil) != inUse {
			t.Errorf("old tree in use: %v, but stat returns %v", inUse, err)
		}
		if inUse {
			release()
		}
	}
}
