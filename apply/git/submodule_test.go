package git_test

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

// pinSubmodule commits a submodule at lib, and returns the new commit.
func pinSubmodule(r *gittest.Repository, url, commit string) string {
	blob := r.Pipe("\ufeff[submodule \"a.b\"]\r\n\tpath = lib\r\n\turl = "+url+"\r\n", "hash-object", "-w", "--stdin")
	r.Git("update-index", "--add", "--cacheinfo", "100644,"+blob+",.gitmodules", "--cacheinfo", "160000,"+commit+",lib")
	r.Git("commit", "--quiet", "-m", "pin")
	return r.Git("rev-parse", "HEAD")
}

func TestNestedSubmodules(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	top, middle, leaf := gittest.New(t, "top"), gittest.New(t, "middle"), gittest.New(t, "leaf")
	m, remote := openMirror(t, git.Options{AllowFile: true}), git.Remote{URL: top.URL()}
	for _, text := range []string{"one", "two"} {
		pinned := leaf.Commit(map[string]string{".gitattributes": "a eol=crlf\n", "a": text + "\n"})
		leaf.Commit(map[string]string{"a": "not pinned\n"})
		pinSubmodule(top, middle.URL(), pinSubmodule(middle, leaf.Dir, pinned))
		if _, err := m.CheckoutRecursive(t.Context(), fetch(t, m, remote).ID, remote); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(m.Tree(), "lib/lib/a")); string(got) != text+"\r\n" {
			t.Errorf("got %q, %v, want %s", got, err, text)
		}
	}
}

func TestSubmoduleCredentials(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	top, lib := gittest.New(t, "top"), gittest.New(t, "lib")
	pinned := lib.Commit(map[string]string{"a": "1"})
	mux := http.NewServeMux()
	mux.Handle("/top/", gittest.Backend(t, filepath.Dir(top.Dir)))
	mux.Handle("/lib/", gittest.Backend(t, filepath.Dir(lib.Dir)))
	private := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, got, _ := r.BasicAuth(); got == password {
			mux.ServeHTTP(w, r)
			return
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="git"`)
		w.WriteHeader(http.StatusUnauthorized)
	})
	own, other := httptest.NewTLSServer(private), httptest.NewTLSServer(private)
	defer own.Close()
	defer other.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate().Raw})
	remote := git.Remote{URL: own.URL + "/top/.git", Credentials: git.Credentials{Password: password, CA: ca}}
	for url, want := range map[string]string{
		"../../lib/.git":        "<nil>",
		own.URL + "/lib/.git":   "<nil>",
		other.URL + "/lib/.git": "submodule lib: ", // it would accept the credentials
		lib.URL():               "only a local repository",
		"ssh://" + other.Listener.Addr().String() + "/lib": "credentials are sent only to " + own.URL,
	} {
		pinSubmodule(top, url, pinned)
		m := openMirror(t, git.Options{AllowFile: true})
		if _, err := m.CheckoutRecursive(t.Context(), fetch(t, m, remote).ID, remote); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", url, err, want)
		}
	}
}
