package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// killing is a server that can be killed and started again, and a directory that
// is applied to it.
type killing struct {
	t         *testing.T
	dir, kube string
	listen    string
	server    *exec.Cmd
}

func newKilling(t *testing.T) *killing {
	k := &killing{t: t, dir: t.TempDir(), listen: harness.FindFreeAddress(t)}
	k.kube = filepath.Join(k.dir, "data", "admin.kubeconfig")
	if err := os.Mkdir(filepath.Join(k.dir, "app"), 0o755); err != nil {
		t.Fatal(err)
	}
	k.serve()
	t.Cleanup(func() {
		_ = k.server.Process.Kill()
		_ = k.server.Wait()
	})
	return k
}

// serve starts the server on the data that it left.
func (k *killing) serve() {
	k.t.Helper()
	k.server = exec.Command(filepath.Join(harness.BinDir, "writ"), "server", "--data", filepath.Join(k.dir, "data"), "--listen", k.listen)
	if err := k.server.Start(); err != nil {
		k.t.Fatal(err)
	}
	harness.AwaitReady(k.t, k.kube, nil)
}

// kill is kill -9.
func kill(cmd *exec.Cmd) {
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

const killedObjects = 12

// write makes the documents of one version, in every one of which it stands.
func (k *killing) write(version int) {
	k.t.Helper()
	var text strings.Builder
	for i := range killedObjects {
		fmt.Fprintf(&text, "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: c%d}\ndata: {version: \"%d\"}\n", i, version)
	}
	if err := os.WriteFile(filepath.Join(k.dir, "app", "a.yaml"), []byte(text.String()), 0o600); err != nil {
		k.t.Fatal(err)
	}
}

func (k *killing) writ(args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(harness.BinDir, "writ"), args...)
	cmd.Dir = k.dir
	cmd.Env = append(os.Environ(), "KUBECONFIG="+k.kube, "HOME="+k.dir)
	return cmd
}

// versions are those that the objects in the cluster have.
func (k *killing) versions() []string {
	k.t.Helper()
	out, err := k.writ("get", "configmaps", "-o", "json").Output()
	if err != nil {
		k.t.Fatalf("get: %v", err)
	}
	var list struct {
		Items []struct {
			Metadata struct{ Name string }
			Data     map[string]string
		}
	}
	if err := json.Unmarshal(out, &list); err != nil {
		k.t.Fatalf("%v: %s", err, out)
	}
	var versions []string
	for _, c := range list.Items {
		if strings.HasPrefix(c.Metadata.Name, "c") {
			versions = append(versions, c.Data["version"])
		}
	}
	return versions
}

// applyUntil starts an apply, and returns when the first write that isChosen is on its way.
// The server has received it only if isDelivered. The applier gets no response: its
// connection stays open until disconnect is called, and so do those of later writes.
func (k *killing) applyUntil(isChosen func(*http.Request) bool, isDelivered bool, flags ...string) (applier *exec.Cmd, disconnect func()) {
	reached := make(chan struct{})
	disconnected := make(chan struct{})
	var mu sync.Mutex
	var isPast bool

	proxied := interceptWrites(k.t, k.kube, func(proxy http.Handler, w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if isPast || !isChosen(r) {
			proxy.ServeHTTP(w, r)
			return
		}

		isPast = true
		if isDelivered {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
		}
		close(reached)

		select {
		case <-disconnected:
		case <-k.t.Context().Done():
		}
		panic(http.ErrAbortHandler)
	})

	applier = k.writ(append([]string{"apply", "app", "--yes", "--no-wait", "--kubeconfig", proxied}, flags...)...)
	applier.Stderr = k.t.Output()
	must(k.t, applier.Start())
	k.t.Cleanup(func() { kill(applier) })

	select {
	case <-reached:
	case <-time.After(2 * time.Minute):
		k.t.Fatal("the apply did not reach the chosen write")
	}
	return applier, func() { close(disconnected) }
}

func (k *killing) requireVersion(version int) {
	k.t.Helper()
	want := slices.Repeat([]string{strconv.Itoa(version)}, killedObjects)
	if got := k.versions(); !slices.Equal(got, want) {
		k.t.Fatalf("versions are %q, want all %d", got, version)
	}
}

// TestKilledApplies kills the server, the applier or both, just before and just after the
// commit. The apply happens entirely or not at all, and a surviving applier reports which.
func TestKilledApplies(t *testing.T) {
	testenv.RequireSuite(t, "system")
	t.Parallel()
	for _, victim := range []string{"server", "applier", "both"} {
		for _, isCommitted := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/committed=%t", victim, isCommitted), func(t *testing.T) {
				k := newKilling(t)
				k.write(0)
				must(t, k.writ("apply", "app", "--yes", "--no-wait").Run())

				k.write(1)
				applier, disconnect := k.applyUntil(func(*http.Request) bool { return true }, isCommitted)
				if victim != "server" {
					kill(applier)
				}
				if victim != "applier" {
					kill(k.server)
					k.serve()
				}

				versionIf := map[bool]int{false: 0, true: 1}
				k.requireVersion(versionIf[isCommitted])

				if victim == "server" {
					disconnect()
					k.requireVersion(versionIf[applier.Wait() == nil])
				}
			})
		}
	}
}

// TestKilledSteps kills an apply to a Kubernetes API halfway. The next one completes it,
// and the release knows every object that either has created.
func TestKilledSteps(t *testing.T) {
	testenv.RequireSuite(t, "system")
	t.Parallel()
	k := newKilling(t)
	k.write(1)

	writes := 0
	isHalfway := func(*http.Request) bool {
		writes++
		return writes == killedObjects/2
	}
	applier, _ := k.applyUntil(isHalfway, true, "--target", "kube")
	kill(applier)
	if created := len(k.versions()); created == 0 || created == killedObjects {
		t.Fatalf("the killed apply created %d of %d objects", created, killedObjects)
	}

	// The release stays locked for some seconds.
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Second) {
		out, err := k.writ("apply", "app", "--target", "kube", "--yes", "--no-wait").CombinedOutput()
		if err == nil {
			break
		}
		if !strings.Contains(string(out), "is being applied by") || time.Now().After(deadline) {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	k.requireVersion(1)

	must(t, k.writ("delete", "app", "--target", "kube", "--yes").Run())
	if got := k.versions(); len(got) > 0 {
		t.Errorf("left behind: %q", got)
	}
}
