//go:build linux

package sandbox

import (
	"testing"

	"github.com/writ-dev/writ/nodeagent/runtime/internal/registrytest"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/runtimetest"
)

func TestImageVolumes(t *testing.T) {
	r := openRuntime(t)
	store, err := probeStore()
	if err != nil {
		t.Fatal(err)
	}
	ids, err := readIDMaps("/proc/self")
	if err != nil {
		t.Fatal(err)
	}

	owner := 0
	if mapped(ids.users, 1234) {
		owner = 1234
	}
	ref := registrytest.LoadVolumeImage(t, store, probe64, owner)
	runtimetest.RunImageVolumes(t, runtimetest.Fixture{Runtime: r, Image: ref, Users: owner != 0})
}
