//go:build linux

package image

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestPullResumes(t *testing.T) {
	img := imageFor(t, runtime.GOARCH, "x")
	layer := must(img.Layers())[0]
	data := must(io.ReadAll(must(layer.Compressed())))
	step := len(data) / (3 * maxAttempts)

	// cut answers as a file server does, but breaks off after limit bytes.
	cut := func(w http.ResponseWriter, r *http.Request, content []byte, limit int) {
		whole := httptest.NewRecorder()
		http.ServeContent(whole, r, "", time.Time{}, bytes.NewReader(content))
		w.Header().Set("Content-Range", whole.Header().Get("Content-Range"))
		w.Header().Set("Content-Length", fmt.Sprint(whole.Body.Len()))
		w.WriteHeader(whole.Code)
		_, _ = w.Write(whole.Body.Next(limit))
	}
	for _, test := range []struct {
		name  string
		serve func(w http.ResponseWriter, r *http.Request, request int)
		want  string
	}{
		{"many breaks", func(w http.ResponseWriter, r *http.Request, _ int) { cut(w, r, data, step) }, ""},
		{"redirected", func(w http.ResponseWriter, r *http.Request, _ int) {
			if r.URL.RawQuery == "" {
				http.Redirect(w, r, "/storage/"+must(layer.Digest()).Hex+"?signed", http.StatusTemporaryRedirect)
				return
			}
			cut(w, r, data, step)
		}, ""},
		{"Range ignored", func(w http.ResponseWriter, r *http.Request, request int) {
			r.Header.Del("Range")
			cut(w, r, data, request*step)
		}, ""},
		{"Range refused", func(w http.ResponseWriter, r *http.Request, request int) {
			if r.Header.Get("Range") != "" {
				w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
				return
			}
			cut(w, r, data, request*step)
		}, ""},
		{"wrong remainder", func(w http.ResponseWriter, r *http.Request, _ int) {
			if r.Header.Get("Range") != "" {
				cut(w, r, make([]byte, len(data)), len(data))
				return
			}
			cut(w, r, data, step)
		}, "does not match its digest"},
	} {
		t.Run(test.name, func(t *testing.T) {
			intercept, s := serveRegistry(t), open(t)
			publish(t, "app", img)
			var requests atomic.Int32
			intercept(func(w http.ResponseWriter, r *http.Request) bool {
				isLayer := strings.HasSuffix(r.URL.Path, must(layer.Digest()).Hex)
				if isLayer {
					test.serve(w, r, int(requests.Add(1)))
				}
				return isLayer
			})

			_, err := s.Pull(t.Context(), "app", PullOptions{})
			if test.want != "" {
				wantError(t, err, test.want)
				wantEmpty(t, s)
				return
			}
			check(t, err)
			wantData(t, s, "app", "x")
		})
	}
}

func TestUnchangedPullOnlyChecksDigest(t *testing.T) {
	intercept, s := serveRegistry(t), open(t)
	index := indexFor(t, "mips", runtime.GOARCH)
	publish(t, "app", index)
	first := must(s.Pull(t.Context(), "app", PullOptions{}))

	var gets atomic.Int32
	countGets := func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet && r.URL.Path != "/v2/" {
			gets.Add(1)
		}
		return false
	}
	intercept(countGets)
	for _, ref := range []string{"app", "app@" + must(index.Digest()).String()} {
		if got := must(s.Pull(t.Context(), ref, PullOptions{})); got != first || gets.Load() > 0 {
			t.Errorf("%s: got %v after %d GET requests, want %v after none", ref, got, gets.Load(), first)
		}
	}

	// A pull still repairs the store.
	digest := strings.TrimPrefix(first.Digest, "sha256:")
	check(t, os.Remove(s.blobPath(digest)))
	must(s.Pull(t.Context(), "app", PullOptions{}))
	wantData(t, s, "app", runtime.GOARCH)

	// The registry decides who may have the image.
	intercept(func(w http.ResponseWriter, r *http.Request) bool {
		w.WriteHeader(http.StatusForbidden)
		return true
	})
	_, err := s.Pull(t.Context(), "app", PullOptions{})
	wantError(t, err, "denied access")

	// Another repository does not get the image by naming its digest.
	intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodHead {
			r.URL.Path = strings.Replace(r.URL.Path, "/other/", "/app/", 1)
		}
		return false
	})
	_, err = s.Pull(t.Context(), "other", PullOptions{})
	wantError(t, err, "no such image")

	// An answer without a digest says nothing.
	intercept(countGets)
	publish(t, "app", imageFor(t, runtime.GOARCH, "newer"))
	intercept(func(_ http.ResponseWriter, r *http.Request) bool { return r.Method == http.MethodHead })
	must(s.Pull(t.Context(), "app", PullOptions{}))
	wantData(t, s, "app", "newer")
}
