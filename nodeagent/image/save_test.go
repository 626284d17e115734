package image

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

func TestSaveRoundTrip(t *testing.T) {
	const tag = "writ.local/shop/api:writ-0123456789abcdef"
	images := map[string]v1.Image{
		"uncompressed layer": must(programImage([]byte("program"), "api", "linux", "amd64")),
		"compressed layers":  must(random.Image(1024, 3)),
	}

	for title, img := range images {
		t.Run(title, func(t *testing.T) {
			store := open(t)
			stored := must(store.put(img, must(ParseReference("shop/api"))))

			var saved bytes.Buffer
			check(t, store.Save(t.Context(), stored.Ref, tag, &saved))
			path := filepath.Join(t.TempDir(), "image.tar")
			check(t, os.WriteFile(path, saved.Bytes(), 0o600))

			// Validation compares every layer with its diff ID in the config.
			read := must(tarball.ImageFromPath(path, new(must(name.NewTag(tag)))))
			check(t, validate.Image(read))

			other := open(t)
			must(other.Load(t.Context(), path))
			digest := must(v1.NewHash(must(other.Resolve(tag)).Digest))
			loaded := must(layout.Path(other.dir).Image(digest))

			want := must(img.ConfigName())
			for _, candidate := range []v1.Image{read, loaded} {
				if got := must(candidate.ConfigName()); got != want {
					t.Errorf("got image ID %s, want %s", got, want)
				}
			}
		})
	}
}

func TestSaveErrors(t *testing.T) {
	store := open(t)
	stored := putProgram(t, store, "program", "shop/api")

	err := store.Save(t.Context(), "shop/missing", "api:1", io.Discard)
	if !errors.Is(err, ErrNotFound) {
		t.Errorf("missing image: got %v, want ErrNotFound", err)
	}

	wantError(t, store.Save(t.Context(), stored.Ref, "not a tag", io.Discard), "parse tag")

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err = store.Save(ctx, stored.Ref, "api:1", io.Discard)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("canceled context: got %v, want context.Canceled", err)
	}
}
