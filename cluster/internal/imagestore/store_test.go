package imagestore

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newStore(t *testing.T) *Store {
	state := store.New(store.Options{})
	r, err := registry.New(registry.Options{Store: state, Proposer: store.Local(state)})
	must(t, err)
	return New(t.TempDir(), r.As(registry.System))
}

func create(t *testing.T, s *Store, text string) {
	t.Helper()
	o, err := object.Parse([]byte(text))
	must(t, err)
	_, err = s.objects.Transact(t.Context(), api.Transaction{Operations: []api.Operation{{Action: api.ActionCreate, Object: o}}})
	must(t, err)
}

const shop = `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"shop"}}`

// upload stores an image without layers for namespace shop. owner may be empty.
func upload(t *testing.T, s *Store, config, owner string) (File, error) {
	hash := func(blob string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(blob))) }
	manifest := fmt.Sprintf(`{"config":{"digest":%q,"size":%d}}`, hash(config), len(config))
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, blob := range []string{manifest, config} {
		must(t, w.WriteHeader(&tar.Header{Name: hash(blob), Size: int64(len(blob))}))
		fmt.Fprint(w, blob)
	}
	f, err := s.NameUpload(t.Context(), "shop", hash(manifest))
	if owner != "" {
		f, err = newFile("shop", owner, hash(manifest))
	}
	must(t, err)
	return f, s.Write(f, &archive)
}

func TestCollect(t *testing.T) {
	s := newStore(t)
	keep := map[File]bool{}
	add := func(config, owner string, age time.Duration, kept bool) File {
		f, err := upload(t, s, config, owner)
		must(t, err)
		must(t, os.Chtimes(s.locate(f), time.Time{}, time.Now().Add(-age)))
		keep[f] = kept
		return f
	}
	add("before the namespace", "", 0, true)
	create(t, s, shop)
	add("long before the namespace", fmt.Sprint(pendingPrefix, time.Now().Add(-2*pendingTime).Unix()), 0, false)
	add("of a former namespace", "another-uid", 0, false)
	add("new", "", unusedTime/2, true)
	add("unused", "", 2*unusedTime, false)
	create(t, s, fmt.Sprintf(`{"apiVersion":"v1","kind":"PodTemplate","metadata":{"name":"web","namespace":"shop"},
		"template":{"spec":{"containers":[{"name":"web","image":"shop/web@%s"}]}}}`, add("used", "", 2*unusedTime, true).digest()))
	files, err := s.List()
	must(t, err)
	must(t, s.Collect(t.Context(), files))
	if left, _ := s.List(); len(left) != 3 {
		t.Errorf("got %q, want three files", left)
	}
	for f, want := range keep {
		if _, err := s.Find(t.Context(), "shop", f.digest()); (err == nil) != want {
			t.Errorf("%s: got %v, want kept = %v", f, err, want)
		}
	}
}

func TestCopyRestoresAndDamageIsFound(t *testing.T) {
	s := newStore(t)
	create(t, s, shop)
	f, err := upload(t, s, "config", "")
	must(t, err)
	data := t.TempDir()
	must(t, os.CopyFS(filepath.Join(data, Dir), os.DirFS(s.dir)))
	s = New(data, s.objects)
	_, err = s.Find(t.Context(), "shop", f.digest())
	must(t, err)
	must(t, os.Truncate(s.locate(f), 1027))
	if _, err := s.Open(f); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("open a truncated file: got %v", err)
	}
	if files, _ := s.List(); len(files) > 0 {
		t.Errorf("%q was kept", files)
	}
}

func TestFullDisk(t *testing.T) {
	s := newStore(t)
	s.freeBytes = func(string) int64 { return ReserveBytes + 100 }
	f, err := upload(t, s, "config", "")
	if !errors.Is(err, ErrDiskFull) || !strings.Contains(err.Error(), "free space") {
		t.Errorf("got %v, want a full disk and its remedy", err)
	}
	if left, _ := os.ReadDir(filepath.Dir(s.locate(f))); len(left) > 0 {
		t.Errorf("the upload left %v", left)
	}
}

func FuzzParseFile(f *testing.F) {
	f.Add(fmt.Sprintf("shop/uid/%064d.tar", 0))
	f.Add(fmt.Sprintf("../uid/%064d.tar", 0))
	f.Fuzz(func(t *testing.T, s string) {
		if _, err := ParseFile(s); err == nil && (!fs.ValidPath(s) || strings.Count(s, "/") != 2) {
			t.Fatalf("accepted %q", s)
		}
	})
}
