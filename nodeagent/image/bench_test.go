//go:build linux

package image

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// BenchmarkPull500MB pulls and unpacks 500 MB of incompressible files and
// reports the growth of peak resident memory, the registry's included.
func BenchmarkPull500MB(b *testing.B) {
	const files, fileSize, limitMB = 5000, 100_000, 100
	blob := must(os.Create(filepath.Join(b.TempDir(), "layer")))
	zip := must(gzip.NewWriterLevel(blob, gzip.BestSpeed))
	w, random := tar.NewWriter(zip), rand.NewChaCha8([32]byte{})
	for i := range files {
		check(b, w.WriteHeader(&tar.Header{Name: fmt.Sprint(i/100, "/", i), Mode: 0o644, Size: fileSize}))
		must(io.CopyN(w, random, fileSize))
	}
	check(b, errors.Join(w.Close(), zip.Close(), blob.Close()))
	layer := must(tarball.LayerFromFile(blob.Name()))
	serveRegistry(b)(func(w http.ResponseWriter, r *http.Request) bool {
		match := strings.HasSuffix(r.URL.Path, must(layer.Digest()).Hex)
		if match {
			http.ServeFile(w, r, blob.Name())
		}
		return match
	})
	publish(b, "large", must(mutate.AppendLayers(empty.Image, layer)))
	s := open(b)
	debug.FreeOSMemory()
	check(b, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0)) // Resets the peak.
	before := peakMemoryMB()
	b.SetBytes(files * fileSize)
	for b.Loop() {
		must(s.Pull(b.Context(), "large", PullOptions{}))
		must(s.Unpack(b.Context(), "large"))
		check(b, s.Remove("large"))
	}
	extra := peakMemoryMB() - before
	b.ReportMetric(extra, "extra-MB")
	if extra >= limitMB {
		b.Errorf("took %.0f MB of extra memory, want under %d", extra, limitMB)
	}
}

func peakMemoryMB() float64 {
	_, rest, _ := strings.Cut(string(must(os.ReadFile("/proc/self/status"))), "VmHWM:")
	var kib float64
	must(fmt.Sscan(rest, &kib))
	return kib * 1024 / 1e6
}
