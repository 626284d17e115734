package main

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

// forgeToken is the password for Git pushes, the API and the registry.
const forgeToken = "token"

// forge has Git's own HTTP server, Debian's registry, and a mock of both services' APIs for pull requests.
type forge struct {
	// gitURL names the bare repository in gitDir. caFile holds its server's certificate.
	gitURL, gitDir, caFile string
	apiURL                 string
	// registry is a host and a port.
	registry string

	// While these are set, connections break when an upload or a Git push sends its data.
	cutsUploads, cutsPushes atomic.Bool
	// beforePush runs once, before the server takes the next push.
	beforePush atomic.Pointer[func()]

	mu       sync.Mutex // guards requests
	requests []pullRequest
}

// pullRequest has the number of its position in forge.requests, from 1.
type pullRequest struct {
	Head, Base, Title, Body string
	isClosed                bool
}

// startForge serves an empty repository, and makes it the origin of repo.
func startForge(t *testing.T, repo *gittest.Repository) *forge {
	f := &forge{}
	f.serveGit(t, repo)
	f.serveRegistry(t)
	f.serveAPI(t)
	return f
}

func (f *forge) serveGit(t *testing.T, repo *gittest.Repository) {
	dir := t.TempDir()
	f.gitDir = filepath.Join(dir, "shop.git")
	repo.Git("init", "--quiet", "--bare", "--initial-branch=main", f.gitDir)
	repo.Git("-C", f.gitDir, "config", "http.receivepack", "true")
	repo.Git("remote", "add", "origin", f.gitDir)

	backend := gittest.Backend(t, dir)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isPush := strings.HasSuffix(r.URL.RequestURI(), "git-receive-pack")
		if _, password, _ := r.BasicAuth(); isPush && password != forgeToken {
			w.Header().Set("WWW-Authenticate", `Basic realm="git"`)
			http.Error(w, "no token", http.StatusUnauthorized)
			return
		}

		if isPush && r.Method == http.MethodPost {
			if f.cutsPushes.Load() {
				panic(http.ErrAbortHandler)
			}
			if hook := f.beforePush.Swap(nil); hook != nil {
				(*hook)()
			}
		}
		backend.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)

	f.gitURL = server.URL + "/shop.git"
	f.caFile = filepath.Join(dir, "ca.crt")
	harness.WriteFile(t, f.caFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
}

// serveRegistry starts a registry that requires a login, behind a proxy that can cut uploads off.
func (f *forge) serveRegistry(t *testing.T) {
	program := testenv.RequireInstalled(t, "docker-registry")
	hash, err := bcrypt.GenerateFromPassword([]byte(forgeToken), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	address := harness.FindFreeAddress(t)
	harness.WriteFile(t, filepath.Join(dir, "htpasswd"), "ci:"+string(hash)+"\n")
	harness.WriteFile(t, filepath.Join(dir, "config.yaml"), fmt.Sprintf(`
version: 0.1
log: {level: error, accesslog: {disabled: true}}
storage: {filesystem: {rootdirectory: %q}}
auth: {htpasswd: {realm: registry, path: htpasswd}}
http: {addr: %q}
`, dir, address))
	awaitListener(t, address, harness.Serve(t, dir, program, "serve", "config.yaml"))

	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f.cutsUploads.Load() && (r.Method == http.MethodPatch || r.Method == http.MethodPut) {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	f.registry = server.Listener.Addr().String()
}

func awaitListener(t *testing.T, address string, ended <-chan struct{}) {
	t.Helper()
	for {
		if connection, err := net.Dial("tcp", address); err == nil {
			connection.Close()
			return
		}

		select {
		case <-ended:
			t.Fatalf("the server for %s has ended", address)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (f *forge) serveAPI(t *testing.T) {
	const github, gitlab = "/repos/team/shop/pulls", "/projects/5/merge_requests"
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+github, func(w http.ResponseWriter, r *http.Request) {
		items := f.formatOpenRequests(`{"number":%d}`, strings.TrimPrefix(r.FormValue("head"), "team:"), r.FormValue("base"))
		fmt.Fprintf(w, "[%s]", strings.Join(items, ","))
	})
	mux.HandleFunc("POST "+github, func(w http.ResponseWriter, r *http.Request) {
		var request pullRequest
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			t.Errorf("decode a pull request: %v", err)
		}
		f.requests = append(f.requests, request)
	})
	mux.HandleFunc("PATCH "+github+"/{number}", func(w http.ResponseWriter, r *http.Request) {
		var update struct{ Body, State string }
		if err := json.NewDecoder(r.Body).Decode(&update); err != nil {
			t.Errorf("decode an update: %v", err)
		}
		f.updateRequest(w, r, update.Body, update.State == "closed")
	})

	mux.HandleFunc("GET "+gitlab, func(w http.ResponseWriter, r *http.Request) {
		const ofFork = `{"iid":99,"source_project_id":6,"target_project_id":5}`
		items := f.formatOpenRequests(`{"iid":%d,"source_project_id":5,"target_project_id":5}`, r.FormValue("source_branch"), r.FormValue("target_branch"))
		fmt.Fprintf(w, "[%s]", strings.Join(append([]string{ofFork}, items...), ","))
	})
	mux.HandleFunc("POST "+gitlab, func(w http.ResponseWriter, r *http.Request) {
		f.requests = append(f.requests, pullRequest{
			Head: r.FormValue("source_branch"), Base: r.FormValue("target_branch"), Title: r.FormValue("title"), Body: r.FormValue("description"),
		})
	})
	mux.HandleFunc("PUT "+gitlab+"/{number}", func(w http.ResponseWriter, r *http.Request) {
		f.updateRequest(w, r, r.FormValue("description"), r.FormValue("state_event") == "close")
	})

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+forgeToken && r.Header.Get("PRIVATE-TOKEN") != forgeToken {
			http.Error(w, "no token", http.StatusUnauthorized)
			return
		}

		f.mu.Lock()
		defer f.mu.Unlock()
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	f.apiURL = server.URL
}

// formatOpenRequests formats the number of each open request from head to base.
func (f *forge) formatOpenRequests(format, head, base string) (items []string) {
	for i, request := range f.requests {
		if !request.isClosed && request.Head == head && request.Base == base {
			items = append(items, fmt.Sprintf(format, i+1))
		}
	}
	return items
}

func (f *forge) updateRequest(w http.ResponseWriter, r *http.Request, body string, isClosed bool) {
	number, err := strconv.Atoi(r.PathValue("number"))
	if err != nil || number < 1 || number > len(f.requests) {
		http.NotFound(w, r)
		return
	}

	f.requests[number-1].isClosed = isClosed
	if body != "" {
		f.requests[number-1].Body = body
	}
}

func (f *forge) listOpenRequests() (open []pullRequest) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, request := range f.requests {
		if !request.isClosed {
			open = append(open, request)
		}
	}
	return open
}

// closeRequests does what a merge does to the open request.
func (f *forge) closeRequests() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range f.requests {
		f.requests[i].isClosed = true
	}
}
