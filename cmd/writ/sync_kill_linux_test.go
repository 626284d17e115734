package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestSyncKilled kills the server, which fetches, renders and applies, at random
// moments after a commit. Every time the cluster is as one commit or the other,
// never between, and the next server goes on from there.
func TestSyncKilled(t *testing.T) {
	testenv.RequireSuite(t, "system")
	t.Parallel()
	repo := gittest.New(t, "shop")
	commit := func(n int) string {
		var text strings.Builder
		for i := range 20 {
			fmt.Fprintf(&text, "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: c%d}\ndata: {n: \"%d\"}\n", i, n)
		}
		return repo.Commit(map[string]string{"all.yaml": text.String()})
	}
	head := commit(0)
	dir := t.TempDir()
	s := startSyncing(t, dir)
	source, err := object.Parse(fmt.Appendf(nil, `{"apiVersion":"writ.dev/v1alpha1","kind":"Source","metadata":{"namespace":"default","name":"shop"},"spec":{"repo":%q,"interval":"5s"}}`, repo.URL()))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.client.Create(t.Context(), source); err != nil {
		t.Fatal(err)
	}
	s.synced(head)
	for n := 1; n <= 12; n++ {
		head = commit(n)
		s.askSync(n)
		wait := time.Duration(rand.IntN(400)) * time.Millisecond
		time.Sleep(wait)
		s.kill()
		s = startSyncing(t, dir)
		if got := s.numbers(); len(got) != 1 {
			t.Fatalf("killed %s after commit %d, the cluster is half of one and half of another: %v", wait, n, got)
		}
		if n%4 == 0 {
			s.synced(head)
			if got := s.numbers(); got[fmt.Sprint(n)] != 20 {
				t.Fatalf("commit %d is applied, but the objects are of %v", n, got)
			}
		}
	}
	// Nobody asks: it is found when the interval is over.
	s.synced(commit(100))
}

// syncing is a server process that keeps Sources applied.
type syncing struct {
	t      *testing.T
	cmd    *exec.Cmd
	client *client.Client
}

func startSyncing(t *testing.T, dir string) *syncing {
	t.Helper()
	s := &syncing{t: t, cmd: exec.Command(filepath.Join(harness.BinDir, "writ"), "server", "--data", filepath.Join(dir, "data"), "--listen", "127.0.0.1:0", "--sync-files")}
	s.cmd.Env = append(os.Environ(), "HOME="+dir, "WRIT_CACHE="+filepath.Join(dir, "cache"))
	talk, err := s.cmd.StderrPipe()
	if err == nil {
		err = s.cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.kill)
	lines := bufio.NewScanner(talk)
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "nodes ") {
		if strings.HasPrefix(lines.Text(), "error") {
			t.Fatal(lines.Text())
		}
	}
	go func() { _, _ = io.Copy(io.Discard, talk) }()
	if s.client, err = client.FromKubeconfig(filepath.Join(dir, "data", "admin.kubeconfig")); err != nil {
		t.Fatal(err)
	}
	return s
}

// kill ends the process without warning; it may be called twice.
func (s *syncing) kill() {
	if s.client != nil {
		s.client.Close()
	}
	_ = s.cmd.Process.Kill()
	_ = s.cmd.Wait()
}

// askSync asks for the newest commit.
func (s *syncing) askSync(n int) {
	s.t.Helper()
	for {
		o, err := s.client.Get(s.t.Context(), api.SourceKind.Key("default", "shop"))
		if err != nil {
			s.t.Fatal(err)
		}
		tree := o.Tree()
		tree["metadata"].(map[string]any)["annotations"] = map[string]any{api.AnnotationSync: fmt.Sprint(n)}
		if o, err = object.FromTree(tree); err != nil {
			s.t.Fatal(err)
		}
		if _, err = s.client.Update(s.t.Context(), o); err == nil {
			return
		}
	}
}

// synced waits until the Source is as a commit.
func (s *syncing) synced(commit string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Minute)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		o, err := s.client.Get(ctx, api.SourceKind.Key("default", "shop"))
		if err != nil {
			s.t.Fatal(err)
		}
		if source, err := api.Decode[api.Source](o); err == nil && strings.HasSuffix(source.Status.AppliedRevision, commit) {
			return
		}
	}
	s.t.Fatalf("commit %s is not applied within two minutes", commit)
}

// numbers counts the ConfigMaps by the commit that they are of.
func (s *syncing) numbers() map[string]int {
	s.t.Helper()
	list, err := s.client.List(s.t.Context(), api.ConfigMap, api.ListOptions{Namespace: "default"})
	if err != nil {
		s.t.Fatal(err)
	}
	count := map[string]int{}
	for _, o := range list.Items {
		if data, ok := o.Tree()["data"].(map[string]any); ok && strings.HasPrefix(o.Name(), "c") {
			count[fmt.Sprint(data["n"])]++
		}
	}
	return count
}
