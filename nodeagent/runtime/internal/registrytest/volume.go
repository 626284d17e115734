package registrytest

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/writ-dev/writ/nodeagent/image"
)

// LoadVolumeImage stores the program of the image probe in the image that
// runtimetest.RunImageVolumes describes, and returns its name. owner owns /data.
func LoadVolumeImage(t *testing.T, store *image.Store, probe string, owner int) string {
	t.Helper()
	root, err := store.Unpack(t.Context(), probe)
	check(t, err)
	program, err := os.ReadFile(filepath.Join(root.Layers[0], root.Config.Entrypoint[0]))
	check(t, err)

	var files bytes.Buffer
	archive := tar.NewWriter(&files)
	add := func(header tar.Header, content []byte) {
		header.Size = int64(len(content))
		check(t, archive.WriteHeader(&header))
		_, err := archive.Write(content)
		check(t, err)
	}
	add(tar.Header{Name: "probe", Mode: 0o755}, program)
	add(tar.Header{Name: "data/", Typeflag: tar.TypeDir, Mode: 0o700, Uid: owner}, nil)
	add(tar.Header{Name: "data/seed", Mode: 0o600, Uid: owner}, []byte("from the image"))
	add(tar.Header{Name: "link", Typeflag: tar.TypeSymlink, Linkname: "../../../linked"}, nil)
	check(t, archive.Close())

	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil })
	check(t, err)
	img, err := mutate.AppendLayers(empty.Image, layer)
	check(t, err)
	img, err = mutate.Config(img, v1.Config{
		Entrypoint: []string{"/probe"},
		Volumes:    map[string]struct{}{"/data": {}, "/absent/dir": {}, "/link": {}, "/sys/fs/cgroup": {}},
	})
	check(t, err)

	const ref = "writ/volumes:latest"
	tag, err := name.NewTag(ref)
	check(t, err)
	file := filepath.Join(t.TempDir(), "image.tar")
	check(t, tarball.WriteToFile(file, tag, img))
	_, err = store.Load(t.Context(), file)
	check(t, err)
	return ref
}
