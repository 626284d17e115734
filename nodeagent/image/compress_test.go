//go:build linux

package image

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

// storeAsBuild passes an image to StoreBuild as an OCI archive, and returns the stored image.
func storeAsBuild(t *testing.T, s *Store, img v1.Image) v1.Image {
	t.Helper()
	dir := t.TempDir()
	check(t, must(layout.Write(dir, empty.Index)).AppendImage(img))

	var content bytes.Buffer
	w := tar.NewWriter(&content)
	check(t, w.AddFS(os.DirFS(dir)))
	check(t, w.Close())
	path := filepath.Join(dir, "image.tar")
	check(t, os.WriteFile(path, content.Bytes(), 0o600))

	result := must(s.StoreBuild(t.Context(), ExternalBuild{Ref: "web"}, path))
	return must(layout.Path(s.dir).Image(must(v1.NewHash(result.Digest))))
}

// A program's layer belongs to root, so its digest is the same for every user of the tests.
func TestCompressionIsStable(t *testing.T) {
	plain := must(programImage(bytes.Repeat([]byte("text "), 20000), "program", "linux", runtime.GOARCH))
	layer := must(storeAsBuild(t, open(t), plain).Manifest()).Layers[0]

	if layer.Digest.Hex != "96c53e8654daac2db76b19bf54084b15a20e6da5da43bf49eddd66752a4b06b9" {
		t.Errorf("the compressed layer has the new digest %s; see compressionRecord", layer.Digest)
	}
}

func TestStoreBuildCompressesLayers(t *testing.T) {
	data := strings.Repeat("text ", 20000)
	plain := imageFor(t, runtime.GOARCH, data)
	s := open(t)
	older := must(s.put(plain, Reference{Name: "web"})) // as earlier releases stored it

	stored := storeAsBuild(t, s, plain)
	layer := must(stored.Manifest()).Layers[0]
	if layer.MediaType != types.OCILayer || layer.Size > 2000 {
		t.Fatalf("got a layer of type %s with %d bytes, want it compressed", layer.MediaType, layer.Size)
	}
	if must(stored.ConfigName()) != must(plain.ConfigName()) {
		t.Error("the config has changed")
	}

	for name, again := range map[string]v1.Image{
		"the same store":     storeAsBuild(t, s, plain),
		"another store":      storeAsBuild(t, open(t), plain),
		"a compressed input": storeAsBuild(t, open(t), stored),
	} {
		if must(again.Digest()) != must(stored.Digest()) {
			t.Errorf("%s gives another digest", name)
		}
	}

	check(t, os.WriteFile(s.blobPath(layer.Digest.Hex), []byte("damaged"), 0o644))
	check(t, validate.Image(storeAsBuild(t, s, plain)))
	wantData(t, s, "web", data)
	wantData(t, s, older.Ref, data)
}
