package main

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestToolsFetch gives each script servers on loopback: $REPO serves $WORK/served, with a
// password for /private, and $REGISTRY and $PRIVATE are one OCI registry without and with one.
func TestToolsFetch(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	params := harness.ConfigureScripts(t, "testdata/fetch", map[string]string{"PATH": harness.BinDir + ":" + tools + ":" + os.Getenv("PATH")})
	setup := params.Setup
	params.Setup = func(e *testscript.Env) error {
		serve := func(h http.Handler, private string) string {
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if _, password, _ := r.BasicAuth(); strings.HasPrefix(r.URL.Path, private) && password != "secret" {
					w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
					w.WriteHeader(http.StatusUnauthorized)
					return
				}
				h.ServeHTTP(w, r)
			}))
			e.Defer(s.Close)
			return s.Listener.Addr().String()
		}
		oci := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
		e.Setenv("REPO", "http://"+serve(http.FileServer(http.Dir(filepath.Join(e.WorkDir, "served"))), "/private"))
		e.Setenv("REGISTRY", serve(oci, "/private"))
		e.Setenv("PRIVATE", serve(oci, "/"))
		e.Setenv("CUE_REGISTRY", e.Getenv("REGISTRY")+"+insecure")
		for _, who := range []string{"AUTHOR", "COMMITTER"} {
			e.Setenv("GIT_"+who+"_NAME", "test")
			e.Setenv("GIT_"+who+"_EMAIL", "test@example.com")
		}
		return setup(e)
	}
	// expand FROM TO copies a file with the script's variables replaced.
	params.Cmds["expand"] = func(ts *testscript.TestScript, _ bool, args []string) {
		ts.Check(os.WriteFile(ts.MkAbs(args[1]), []byte(os.Expand(ts.ReadFile(args[0]), ts.Getenv)), 0o666))
	}
	// retag CHART FROM TO adds a tag in $REGISTRY.
	params.Cmds["retag"] = func(ts *testscript.TestScript, _ bool, args []string) {
		manifests := "http://" + ts.Getenv("REGISTRY") + "/v2/" + args[0] + "/manifests/"
		got, err := http.Get(manifests + args[1])
		ts.Check(err)
		defer got.Body.Close()
		put, err := http.NewRequest(http.MethodPut, manifests+args[2], got.Body)
		ts.Check(err)
		put.Header.Set("Content-Type", got.Header.Get("Content-Type"))
		done, err := http.DefaultClient.Do(put)
		ts.Check(err)
		ts.Check(done.Body.Close())
		ts.Setenv("MANIFEST", got.Header.Get("Docker-Content-Digest"))
	}
	testscript.Run(t, params)
}
