//go:build linux

package sandbox

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSubPathStaysInVolume(t *testing.T) {
	volume := t.TempDir()
	check(t, os.Symlink(t.TempDir(), filepath.Join(volume, "absolute")))
	check(t, os.Symlink("..", filepath.Join(volume, "relative")))
	for _, subPath := range []string{"absolute", "relative", ".."} {
		// The empty target keeps a failing test from mounting anything.
		if err := bindVolume(volume, subPath, ""); !strings.Contains(fmt.Sprint(err), "escapes the volume") {
			t.Errorf("%s: %v", subPath, err)
		}
	}
}
