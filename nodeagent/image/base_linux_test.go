package image

import (
	"archive/tar"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sys/unix"
)

// makeSystemLayer returns a layer with every kind of entry, which is large enough for a base.
func makeSystemLayer(t *testing.T) []byte {
	marked := dir("marked/", 0o2750)
	marked.PAXRecords = map[string]string{"SCHILY.xattr.user.mark": "kept"}

	return archive(t, dir("etc/", 0o755), file("etc/name", "one"), file("etc/gone", "x"), link(tar.TypeLink, "etc/hard", "etc/name"),
		marked, dir("marked/locked/", 0o555), file("marked/locked/in", "x"), dir("tmp/", 0o1777), link(tar.TypeSymlink, "in", "etc"),
		tar.Header{Name: "pipe", Typeflag: tar.TypeFifo}, file("large", strings.Repeat("x", minBaseBytes)))
}

// describeTree returns the mode, owner, time, attribute and content of each entry.
func describeTree(t *testing.T, s *Store, ref string) map[string]string {
	root := must(s.Unpack(t.Context(), ref)).Layers[0]
	entries := map[string]string{}
	check(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}

		info := must(entry.Info())
		content, _ := os.Readlink(path)
		if info.Mode().IsRegular() {
			content = string(must(os.ReadFile(path)))
		}
		mark := make([]byte, 4)
		_, _ = unix.Lgetxattr(path, "user.mark", mark)

		isFromLayer := info.ModTime().Unix() == 1000
		entries[strings.TrimPrefix(path, root)] = fmt.Sprintf("%s %d %t %q %.20q", info.Mode(), info.Sys().(*syscall.Stat_t).Uid, isFromLayer, mark, content)
		return nil
	}))
	return entries
}

func putPulled(t *testing.T, s *Store, name string, layers ...[]byte) {
	img := imageOf(t, layers...)
	check(t, s.addImage(must(describeImage(img)), name+":latest", origin{pulled: true}, func() error { return s.putBlobs(img) }))
}

func TestSharedLayersAreNotUnpackedAgain(t *testing.T) {
	s := open(t)
	system := makeSystemLayer(t)
	settings := archive(t, file("settings", "same"))
	first := putLayers(t, s, "first", system, settings, archive(t, file("app", "one")))
	must(s.Unpack(t.Context(), "first"))
	putLayers(t, s, "second", system, settings, archive(t, file("app", "two")))
	putLayers(t, s, "third", system, archive(t, file("settings", "other")), archive(t, file("app", "three")))

	// Without their blobs, the layers cannot be unpacked again.
	for _, layer := range must(s.manifest(must(v1.NewHash(first.Digest)))).Layers {
		check(t, os.Remove(s.blobPath(layer.Digest.Hex)))
	}
	check(t, s.Remove("first"))

	for ref, want := range map[string]string{"second": "two", "third": "three"} {
		root := must(s.Unpack(t.Context(), ref)).Layers[0]
		if got := must(os.ReadFile(filepath.Join(root, "app"))); string(got) != want {
			t.Errorf("%s has %q, want %q", ref, got, want)
		}
	}

	check(t, s.Remove("second"))
	check(t, s.Remove("third"))
	for _, pattern := range []string{"rootfs/*", "tmp/*", "locks/*"} {
		if left := must(filepath.Glob(filepath.Join(s.dir, pattern))); len(left) > 0 {
			t.Errorf("the removed images have left %q", left)
		}
	}
}

// A pulled image shares no files, so it shows what the layers must result in.
func TestSharedFilesStayUnchanged(t *testing.T) {
	for name, changes := range map[string][]tar.Header{
		"a new file":                      {file("new", "x")},
		"a replaced file":                 {file("in/name", "two")},
		"whiteouts":                       {file("etc/.wh.gone", ""), file("marked/.wh..wh..opq", "")},
		"a directory's mode":              {dir("etc/", 0o700)},
		"a directory that becomes a link": {dir("own/", 0o755), link(tar.TypeSymlink, "own", "etc/name")},
		"a link in the layer":             {file("new", "x"), link(tar.TypeLink, "also", "new")},
		"a link with another mode":        {{Name: "also", Typeflag: tar.TypeLink, Linkname: "etc/name", Mode: 0o600}},
		"a link through a lower one":      {file("own/name", "x"), link(tar.TypeSymlink, "own", "etc"), {Name: "also", Typeflag: tar.TypeLink, Linkname: "own/name", Mode: 0o600}},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t)
			system := makeSystemLayer(t)
			putLayers(t, s, "first", system, archive(t, file("app", "one")))
			before := describeTree(t, s, "first")

			// A change of its time must show, although all entries have the same one.
			shared := filepath.Join(must(s.Unpack(t.Context(), "first")).Layers[0], "etc", "name")
			later := time.Unix(1000, 1)
			check(t, os.Chtimes(shared, later, later))

			putLayers(t, s, "second", system, archive(t, changes...))
			reference := open(t)
			putPulled(t, reference, "second", system, archive(t, changes...))
			if diff := cmp.Diff(describeTree(t, reference, "second"), describeTree(t, s, "second")); diff != "" {
				t.Errorf("the second image (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(before, describeTree(t, s, "first")); diff != "" {
				t.Errorf("the first image has changed (-want +got):\n%s", diff)
			}
			if got := must(os.Stat(shared)).ModTime(); !got.Equal(later) {
				t.Errorf("the time of the first image's file has become %s", got)
			}
		})
	}
}

func TestPulledImagesShareNoFiles(t *testing.T) {
	s := open(t)
	system := makeSystemLayer(t)
	putLayers(t, s, "built", system, archive(t, file("app", "one")))
	must(s.Unpack(t.Context(), "built"))
	putPulled(t, s, "pulled", system, archive(t, file("app", "two")))

	info := must(os.Stat(filepath.Join(must(s.Unpack(t.Context(), "pulled")).Layers[0], "large")))
	if links := info.Sys().(*syscall.Stat_t).Nlink; links != 1 {
		t.Errorf("the file has %d links", links)
	}
}
