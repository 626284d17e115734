package gitsync_test

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

func (w *world) secret(name string, data map[string][]byte) {
	w.t.Helper()
	text := map[string]string{}
	for k, v := range data {
		text[k] = base64.StdEncoding.EncodeToString(v)
	}
	b, err := json.Marshal(text)
	if err != nil {
		w.t.Fatal(err)
	}
	w.create(`{"apiVersion":"v1","kind":"Secret","metadata":{"namespace":"default","name":"` + name + `"},"data":` + string(b) + `}`)
}

// TestFileNotAllowed: a Source reads no files of the server's unless it is allowed.
func TestFileNotAllowed(t *testing.T) {
	w := newWorldWith(t, false)
	w.commit(configMap("a", "red"))
	wantReady(t, w.source("shop", defaults), false, "InvalidRepository", "--sync-files")
}

// TestHTTPS reads a repository behind TLS of a private authority and a password.
func TestHTTPS(t *testing.T) {
	w := newWorld(t)
	w.commit(configMap("a", "red"))
	backend := gittest.Backend(t, filepath.Dir(w.repo.Dir))
	server := httptest.NewTLSServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if name, password, _ := r.BasicAuth(); name != "robot" || password != "secret" {
			out.Header().Set("WWW-Authenticate", `Basic realm="git"`)
			http.Error(out, "who are you?", http.StatusUnauthorized)
			return
		}
		backend.ServeHTTP(out, r)
	}))
	defer server.Close()
	of := func(s *api.SourceSpec) {
		s.Repo, s.SecretRef = server.URL+"/shop/.git", &corev1.LocalObjectReference{Name: "git"}
	}
	wantReady(t, w.source("shop", of), false, "SecretInvalid", `secrets "git" not found`)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	w.secret("git", map[string][]byte{"username": []byte("robot"), "password": []byte("secret"), "ca.crt": ca})
	s := w.sync("shop", unchanged)
	wantReady(t, s, true, "Succeeded", "")
	if s.Status.Release != "default/shop" || w.color("a") != "red" {
		t.Errorf("a is %q, release %s", w.color("a"), s.Status.Release)
	}
}

// TestSSH reads one with a key.
func TestSSH(t *testing.T) {
	testenv.RequireProgram(t, "ssh")
	w := newWorld(t)
	w.commit(configMap("a", "red"))
	key, public := gittest.NewKey(t)
	hostKey, hostPublic := gittest.NewKey(t)
	addr := gittest.ServeSSH(t, hostKey, public)
	w.secret("git", map[string][]byte{"ssh-privatekey": key, "known_hosts": gittest.KnownHost(addr, hostPublic)})
	s := w.source("shop", func(s *api.SourceSpec) {
		s.Repo, s.SecretRef = "ssh://git@"+addr+w.repo.Dir, &corev1.LocalObjectReference{Name: "git"}
	})
	wantReady(t, s, true, "Succeeded", "")
}

// TestSigned: only what is signed is applied.
func TestSigned(t *testing.T) {
	testenv.RequireProgram(t, "ssh-keygen")
	w := newWorld(t)
	key := filepath.Join(t.TempDir(), "ann")
	if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	public, err := os.ReadFile(key + ".pub")
	if err != nil {
		t.Fatal(err)
	}
	w.commit(configMap("a", "red"))
	s := w.source("shop", func(s *api.SourceSpec) {
		s.Verify = &api.SourceVerify{AllowedSigners: "ann@example.com " + string(public)}
	})
	wantReady(t, s, false, "VerificationFailed", "is not signed")
	if w.color("a") != "" {
		t.Error("what is not signed was applied")
	}
	w.repo.Git("-c", "gpg.format=ssh", "-c", "user.signingKey="+key, "commit", "--quiet", "--allow-empty", "-S", "-m", "signed")
	s = w.sync("shop", unchanged)
	wantReady(t, s, true, "Succeeded", "")
	if s.Status.Signer != "ann@example.com" {
		t.Errorf("signed by %q", s.Status.Signer)
	}
}
