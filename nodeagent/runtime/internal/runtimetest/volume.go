package runtimetest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// RunImageVolumes tests an image's VOLUMEs. f.Image is the probe with the volumes /data,
// /absent/dir and /link. /data has the mode 0700 and the file seed with the text "from the
// image", and belongs to the user 1234 if f.Users is set. /link leads to /linked.
func RunImageVolumes(t *testing.T, f Fixture) {
	s := newSuite(t, f)
	readOnly := func(c *runtime.ContainerConfig) { c.ReadOnlyRoot = true }
	asOwner := func(c *runtime.ContainerConfig) {
		c.ReadOnlyRoot = true
		if f.Users {
			c.User = new(int64(1234))
		}
	}

	// The second container must not see what the first one wrote.
	for range 2 {
		got := s.run(t, asOwner, "read:/data/seed", "write:/data/seed=changed", "write:/data/new=x", "read:/data/seed")
		if want := "from the image\nchanged\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, change := range []func(*runtime.ContainerConfig){nil, readOnly} {
		if got := s.run(t, change, "write:/absent/dir/a=x", "write:/link/a=y", "read:/linked/a"); got != "y\n" {
			t.Errorf("volumes that the image lacks: got %q", got)
		}
	}

	refused := s.start(t, readOnly, "write:/absent/a=x")
	if exit := s.wait(t, refused); exit.Code != 1 || !strings.Contains(refused.out.String(), "read-only file system") {
		t.Errorf("write beside a volume: %+v, %q", exit, refused.out.String())
	}

	dir := t.TempDir()
	s.run(t, func(c *runtime.ContainerConfig) {
		c.ReadOnlyRoot = true
		c.Mounts = []runtime.Mount{{Source: dir, Target: "/data"}, {Source: dir, Target: "/absent/dir/inner"}}
	}, "write:/data/first=x", "write:/absent/dir/inner/second=x", "write:/absent/dir/third=x")
	if names, _ := filepath.Glob(filepath.Join(dir, "*")); len(names) != 2 {
		t.Errorf("a mounted directory has %q, want first and second", names)
	}
	if _, err := os.Stat(filepath.Join(dir, "first")); err != nil {
		t.Errorf("a volume hides a mount: %v", err)
	}
}
