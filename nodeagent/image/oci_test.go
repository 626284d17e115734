//go:build linux

package image

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/compression"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/sys/unix"
)

func TestLayersApplyInOrder(t *testing.T) {
	base := archive(t, file("d/old", ""), file("d/sub/old", ""), link(tar.TypeSymlink, "l", "/d"))
	for name, test := range map[string]struct {
		top  []tar.Header
		want string
	}{
		"whiteout":                  {[]tar.Header{file("d/.wh.sub", ""), file(".wh.absent", "")}, "d d/old l"},
		"whiteout, then new":        {[]tar.Header{file(".wh.d", ""), dir("d/", 0o755), file("d/new", "")}, "d d/new l"},
		"new, then whiteout":        {[]tar.Header{file("d/new", ""), file(".wh.d", "")}, "d d/new l"},
		"late opaque marker":        {[]tar.Header{file("d/sub/new", ""), file("d/.wh..wh..opq", "")}, "d d/sub d/sub/new l"},
		"through a lower link":      {[]tar.Header{file("l/new", ""), file("l/.wh.sub", "")}, "d d/new d/old l"},
		"hard link to a lower file": {[]tar.Header{link(tar.TypeLink, "h", "d/old"), file(".wh.d", "")}, "h l"},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t)
			putLayers(t, s, "x", base, base, archive(t, test.top...))
			var paths []string
			check(t, fs.WalkDir(os.DirFS(must(s.Unpack(t.Context(), "x")).Layers[0]), ".", func(path string, _ fs.DirEntry, err error) error {
				paths = append(paths, path)
				return err
			}))
			if got := strings.Join(paths[1:], " "); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestUnpackResolvesLinksInside(t *testing.T) {
	s, outside := open(t), t.TempDir()
	check(t, os.WriteFile(filepath.Join(outside, "kept"), nil, 0o600))
	putLayers(t, s, "x", archive(t, link(tar.TypeSymlink, "abs", outside), link(tar.TypeSymlink, "rel", strings.Repeat("../", 20)+outside),
		file("abs/a", ""), dir("rel/b/", 0o755), file("abs/.wh.kept", ""), file("rel/.wh..wh..opq", "")))
	root := must(s.Unpack(t.Context(), "x")).Layers[0]
	if in, out := must(os.ReadDir(root+outside)), must(os.ReadDir(outside)); len(in) != 2 || len(out) != 1 || out[0].Name() != "kept" {
		t.Errorf("inside %v, outside %v", in, out)
	}
}

func TestUnpackZstdWithMetadata(t *testing.T) {
	entry := file("tmp/a", "x")
	entry.PAXRecords["SCHILY.xattr.user.a"], entry.PAXRecords["SCHILY.xattr.user.overlay.redirect"] = "b", "/x"
	top := must(tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive(t, entry))), nil },
		tarball.WithCompression(compression.ZStd), tarball.WithMediaType(types.OCILayerZStd)))
	s := open(t)
	must(s.put(must(mutate.AppendLayers(imageOf(t, archive(t, dir("tmp/", 0o1777))), top)), Reference{Name: "x"}))
	// Earlier releases unpacked here.
	check(t, os.Mkdir(filepath.Join(s.dir, "rootfs", must(top.DiffID()).Hex), 0o755))
	root := must(s.Unpack(t.Context(), "x")).Layers[0]
	if mode := must(os.Stat(root + "/tmp")).Mode(); mode != fs.ModeDir|fs.ModeSticky|0o777 {
		t.Errorf("implicit parent has mode %v", mode)
	}
	buf := make([]byte, 256)
	if names := string(buf[:must(unix.Listxattr(root+"/tmp/a", buf))]); !strings.Contains(names, "user.a") || strings.Contains(names, "overlay") {
		t.Errorf("extended attributes %q", names)
	}
}

func TestLoadKeepsIdentity(t *testing.T) {
	save := func(name string, fill func(layout.Path, layout.Option) error) string {
		dir, file := t.TempDir(), filepath.Join(t.TempDir(), "image.tar")
		check(t, fill(must(layout.Write(dir, empty.Index)), layout.WithAnnotations(map[string]string{refAnnotation: name})))
		var out bytes.Buffer
		w := tar.NewWriter(&out)
		check(t, errors.Join(w.AddFS(os.DirFS(dir)), w.Close(), os.WriteFile(file, out.Bytes(), 0o600)))
		return file
	}
	s, index, img := open(t), indexFor(t, "mips", runtime.GOARCH), imageFor(t, "mips", "foreign")
	must(s.Load(t.Context(), save("index:1", func(p layout.Path, o layout.Option) error { return p.AppendIndex(index, o) })))
	wantData(t, s, "index@"+must(index.Digest()).String(), runtime.GOARCH)

	loaded := must(s.Load(t.Context(), save("docker:1", func(p layout.Path, o layout.Option) error {
		m := must(img.Manifest())
		docker := fmt.Appendf(nil, `[{"Config":"blobs/sha256/%s","RepoTags":["docker:1"],"Layers":["blobs/sha256/%s"]}]`, m.Config.Digest.Hex, m.Layers[0].Digest.Hex)
		return errors.Join(p.AppendImage(img, o), p.WriteFile("manifest.json", docker, 0o600))
	})))[0]
	if loaded.Digest != must(img.Digest()).String() || !strings.Contains(loaded.Warning, "linux/mips") {
		t.Errorf("got %+v, want the original digest and a warning", loaded)
	}

	tagOnly := save("v1.2", func(p layout.Path, o layout.Option) error { return p.AppendImage(img, o) })
	_, err := s.Load(t.Context(), tagOnly)
	wantError(t, err, "v1.2", "--name")
	must(s.LoadAs(t.Context(), tagOnly, "app"))
	wantData(t, s, "app:v1.2", "foreign")
}
