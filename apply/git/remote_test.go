package git_test

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestSHA256(t *testing.T) {
	t.Parallel()
	create := func(name string) *gittest.Repository {
		r := gittest.New(t, name)
		if err := os.RemoveAll(filepath.Join(r.Dir, ".git")); err != nil {
			t.Fatal(err)
		}
		r.Git("init", "--quiet", "--initial-branch=main", "--object-format=sha256")
		return r
	}
	lib, r, old := create("lib"), create("app"), gittest.New(t, "old")
	pinned := lib.Commit(map[string]string{"b": "2"})
	r.Commit(map[string]string{".gitmodules": "[submodule \"lib\"]\npath = lib\nurl = " + lib.URL() + "\n"})
	r.Git("update-index", "--add", "--cacheinfo", "160000,"+pinned+",lib")
	private, public := gittest.NewKey(t)
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, private, 0o600); err != nil {
		t.Fatal(err)
	}
	r.Git("-c", "gpg.format=ssh", "-c", "user.signingKey="+key, "commit", "--quiet", "-S", "-m", "lib")
	id, oldID := r.Git("rev-parse", "HEAD"), old.Commit(map[string]string{"a": "1"})

	m := openMirror(t, git.Options{AllowFile: true})
	for _, step := range [][3]string{{r.URL(), id, id}, {old.URL(), "", oldID}, {r.URL(), "", id}} {
		if got := fetch(t, m, git.Remote{URL: step[0], Ref: step[1]}); got.ID != step[2] {
			t.Fatalf("got %v, want %s", got, step[2])
		}
	}
	if _, err := m.CheckoutRecursive(t.Context(), id, git.Remote{URL: r.URL()}); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(filepath.Join(m.Tree(), "lib", "b")); string(b) != "2" {
		t.Errorf("the submodule has %q, %v", b, err)
	}
	if signer, err := m.Verify(t.Context(), id, git.Signers{AllowedSigners: "ann " + string(ssh.MarshalAuthorizedKey(public))}); signer != "ann" {
		t.Errorf("signed by %q, %v", signer, err)
	}
}

func TestRedirects(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	r := gittest.New(t, "new")
	id, backend := r.Commit(map[string]string{"a": "1"}), gittest.Backend(t, filepath.Dir(r.Dir))
	other := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a redirect to another port was followed") }))
	defer other.Close()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		name, rest, _ := strings.Cut(req.URL.RequestURI()[1:], "/")
		next := map[string]string{"older": "/old/", "old": "/new/.git/", "away": other.URL + "/new/", "plain": "http://" + req.Host + "/new/", "loop": "/loop/", "private": "/login?from="}[name]
		if _, password, _ := req.BasicAuth(); password != "secret" {
			w.Header().Set("WWW-Authenticate", `Basic realm="git"`)
			w.WriteHeader(http.StatusUnauthorized)
		} else if next != "" {
			http.Redirect(w, req, next+rest, http.StatusMovedPermanently)
		} else {
			backend.ServeHTTP(w, req)
		}
	}))
	defer server.Close()
	credentials := git.Credentials{Password: "secret", CA: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})}
	for _, ref := range []string{"", id} {
		if got := fetch(t, openMirror(t, git.Options{}), git.Remote{URL: server.URL + "/older", Ref: ref, Credentials: credentials}); got.ID != id {
			t.Errorf("got %v, want %s", got, id)
		}
	}
	for name, want := range map[string]string{"away": "same scheme, host and port", "plain": "same scheme, host and port", "loop": "more than 5", "private": "not a repository"} {
		_, err := openMirror(t, git.Options{}).Fetch(t.Context(), git.Remote{URL: server.URL + "/" + name, Credentials: credentials})
		wantReason(t, err, git.Unreachable, want)
	}
}
