package image

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/writ-dev/writ/internal/imagearchive"
)

// exportProgram returns an image, its reference and its upload archive.
func exportProgram(t testing.TB) (v1.Image, Result, []byte) {
	t.Helper()
	img, err := programImage([]byte("private"), "web", "linux", runtime.GOARCH)
	if err != nil {
		t.Fatal(err)
	}
	builder, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	built, err := builder.put(img, Reference{Name: "shop/web"})
	if err := errors.Join(err, builder.Export(t.Context(), built.Ref, &archive)); err != nil {
		t.Fatal(err)
	}
	return img, built, archive.Bytes()
}

func TestImportedImageStaysPrivate(t *testing.T) {
	img, built, archive := exportProgram(t)
	node, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	importFrom := func(data []byte) error {
		return node.Import(t.Context(), built.Ref, func(context.Context) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil })
	}
	for _, bad := range [][]byte{nil, archive[:len(archive)/2], bytes.Replace(archive, []byte("private"), []byte("changed"), 1)} {
		if err := importFrom(bad); !errors.Is(err, imagearchive.ErrInvalid) || node.IsUploaded(built.Ref) {
			t.Fatalf("import of a corrupt archive: got %v", err)
		}
	}
	if err := importFrom(archive); err != nil || !node.IsUploaded(built.Digest) {
		t.Fatalf("import: %v", err)
	}

	// This registry has the manifest and the config, but not the layer.
	layers, _ := img.Layers()
	layer, _ := layers[0].Digest()
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, layer.String()) {
			http.NotFound(w, r)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	defer server.Close()
	t.Setenv(MirrorsEnv, "*="+server.URL)
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	tag, err := name.NewTag(server.Listener.Addr().String() + "/other:1")
	if err := errors.Join(err, remote.Write(tag, img)); err != nil {
		t.Fatal(err)
	}
	if _, err := node.Pull(t.Context(), "registry.test/other:1", PullOptions{}); httpStatus(err) != http.StatusNotFound || !node.IsUploaded(built.Ref) {
		t.Fatalf("a pull used the uploaded layer: %v", err)
	}

	if _, err := node.put(img, Reference{Name: "loaded"}); err != nil || node.IsUploaded(built.Ref) {
		t.Fatalf("an image that was also loaded is still private: %v", err)
	}
}

func TestOversizedArchiveIsRejectedAtItsManifest(t *testing.T) {
	manifest := fmt.Sprintf(`{"config":{"digest":"sha256:%064d","size":%d}}`, 0, imagearchive.MaxBytes+1)
	digest, size, _ := v1.SHA256(strings.NewReader(manifest))
	var archive bytes.Buffer
	if err := imagearchive.WriteBlob(tar.NewWriter(&archive), v1.Descriptor{Digest: digest, Size: size}, strings.NewReader(manifest)); err != nil {
		t.Fatal(err)
	}
	if err := imagearchive.Copy(io.Discard, &archive, digest.String()); !errors.Is(err, imagearchive.ErrTooLarge) {
		t.Fatalf("got %v, want %v", err, imagearchive.ErrTooLarge)
	}
}

// FuzzCopyArchive checks that a digest admits only one content.
func FuzzCopyArchive(f *testing.F) {
	_, built, archive := exportProgram(f)
	f.Add(archive)
	f.Add(append(bytes.Clone(archive), "trailer"...))
	f.Fuzz(func(t *testing.T, data []byte) {
		var out bytes.Buffer
		if imagearchive.Copy(&out, bytes.NewReader(data), built.Digest) == nil && !bytes.Equal(out.Bytes(), archive) {
			t.Fatal("the copy differs from the image")
		}
	})
}
