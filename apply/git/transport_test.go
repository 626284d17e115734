package git_test

import (
	"bytes"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

const password = "t0p/secret+word"

// TestHTTPS fetches from git's own http server, behind TLS and a password.
func TestHTTPS(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	r := gittest.New(t, "repository")
	id := r.Commit(map[string]string{"a": "1"})
	backend := gittest.Backend(t, filepath.Dir(r.Dir))
	var elsewhere atomic.Int32
	other := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { elsewhere.Add(1) }))
	defer other.Close()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		name, pass, _ := req.BasicAuth()
		switch {
		case strings.HasPrefix(req.URL.Path, "/redirect/"):
			http.Redirect(w, req, other.URL+req.URL.Path, http.StatusFound)
		case strings.HasPrefix(req.URL.Path, "/hang/"):
			<-req.Context().Done()
		case name == "robot" && pass == password:
			backend.ServeHTTP(w, req)
		default:
			w.Header().Set("WWW-Authenticate", `Basic realm="git"`)
			http.Error(w, "who are you? \x1b[31m", http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	good := git.Credentials{Username: "robot", Password: password, CA: ca}
	url := server.URL + "/" + filepath.Base(r.Dir) + "/.git"

	m := openMirror(t, git.Options{})
	if got := fetch(t, m, git.Remote{URL: url, Credentials: good}); got.ID != id {
		t.Fatalf("got %v, want %s", got, id)
	}
	next := r.Commit(map[string]string{"a": "2"})
	if got := fetch(t, m, git.Remote{URL: url, Ref: next, Credentials: good}); got.ID != next {
		t.Fatalf("got %v, want %s", got, next)
	}
	for name, remote := range map[string]git.Remote{
		"no password":    {URL: url, Credentials: git.Credentials{CA: ca}},
		"wrong password": {URL: url, Credentials: git.Credentials{Username: "robot", Password: password + "x", CA: ca}},
		"strange server": {URL: url, Credentials: git.Credentials{Username: "robot", Password: password}},
		"redirected":     {URL: server.URL + "/redirect/a", Credentials: good},
	} {
		_, err := m.Fetch(t.Context(), remote)
		wantReason(t, err, git.Unreachable, "")
		if err != nil && (strings.Contains(err.Error(), "t0p") || strings.ContainsAny(err.Error(), "\x1b\n")) {
			t.Errorf("%s: the error has the password or control characters in it: %q", name, err)
		}
	}
	begin := time.Now()
	_, err := openMirror(t, git.Options{Timeout: time.Second}).Fetch(t.Context(), git.Remote{URL: server.URL + "/hang/a", Credentials: good})
	wantReason(t, err, git.Unreachable, "timed out after 1s")
	if took := time.Since(begin); took > 10*time.Second {
		t.Errorf("a server that does not answer takes %s", took)
	}
	if elsewhere.Load() > 0 {
		t.Error("a redirect was followed")
	}
	left, err := os.ReadDir(filepath.Dir(m.Tree()))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range left {
		if strings.HasPrefix(e.Name(), "run-") {
			t.Errorf("%s is left, where credentials were", e.Name())
		}
	}
}

// TestSSH fetches from a server that knows one key and runs git-upload-pack.
func TestSSH(t *testing.T) {
	testenv.RequireProgram(t, "ssh")
	r := gittest.New(t, "repository")
	id := r.Commit(map[string]string{"a": "1"})
	clientKey, clientPublic := gittest.NewKey(t)
	strangerKey, _ := gittest.NewKey(t)
	hostKey, hostPublic := gittest.NewKey(t)
	addr := gittest.ServeSSH(t, hostKey, clientPublic)
	known := gittest.KnownHost(addr, hostPublic)
	url := "ssh://git@" + addr + r.Dir
	m := openMirror(t, git.Options{Timeout: 20 * time.Second})
	trimmed := bytes.TrimSpace(clientKey) // as a Secret may have it
	if got := fetch(t, m, git.Remote{URL: url, Credentials: git.Credentials{SSHKey: trimmed, KnownHosts: known}}); got.ID != id {
		t.Fatalf("got %v, want %s", got, id)
	}
	for name, tt := range map[string]struct {
		c    git.Credentials
		want git.Reason
		text string
	}{
		"no known hosts": {git.Credentials{SSHKey: clientKey}, git.InvalidRemote, "known_hosts"},
		"no key":         {git.Credentials{KnownHosts: known}, git.InvalidRemote, "private key"},
		"another key":    {git.Credentials{SSHKey: strangerKey, KnownHosts: known}, git.Unreachable, "Permission denied"},
		"another host":   {git.Credentials{SSHKey: clientKey, KnownHosts: gittest.KnownHost(addr, clientPublic)}, git.Unreachable, "Host key verification failed"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := m.Fetch(t.Context(), git.Remote{URL: url, Credentials: tt.c})
			wantReason(t, err, tt.want, tt.text)
		})
	}
}
