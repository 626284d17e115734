//go:build linux

package image

import (
	"archive/tar"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
)

// Docker with containerd's image store exports an index, even for one platform.
func TestStoreBuildSelectsPlatformFromIndex(t *testing.T) {
	dir := t.TempDir()
	check(t, must(layout.Write(dir, empty.Index)).AppendIndex(indexFor(t, runtime.GOARCH, "mips")))
	var text bytes.Buffer
	w := tar.NewWriter(&text)
	file := filepath.Join(t.TempDir(), "image.tar")
	check(t, errors.Join(w.AddFS(os.DirFS(dir)), w.Close()))
	check(t, os.WriteFile(file, text.Bytes(), 0o600))

	s := open(t)
	build := ExternalBuild{Ref: "web", Arch: "mips", Key: "inputs"}
	stored := must(s.StoreBuild(t.Context(), build, file))
	wantData(t, s, stored.Ref, "mips")

	if reused, found, err := s.ReuseBuild(build); !found || reused != stored {
		t.Errorf("got %+v, %t, %v; want %+v", reused, found, err, stored)
	}
	build.Arch = runtime.GOARCH
	if _, found, err := s.ReuseBuild(build); found || err != nil {
		t.Errorf("for another architecture: got %t, %v; want no image", found, err)
	}
}
