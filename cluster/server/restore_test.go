package server_test

import (
	"os"
	"path/filepath"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestFromBackup: a client that saw more than a restored backup holds is told to
// list anew, and revisions never go back (kubernetes#107457).
func TestStableAddressSurvivesRestartAndRestore(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	live, backup := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	const service = `{"apiVersion":"v1","kind":"Service","metadata":{"name":%q,"namespace":"default","annotations":{%q:"true"}},"spec":{"clusterIP":%q,"ports":[{"port":80}]}}`
	readAddress := func(c api.Client) string {
		o, err := c.Get(t.Context(), api.Service.Key("default", "web"))
		expectMessage(t, err, "<nil>")
		return o.Meta().Annotations[api.AnnotationAddress]
	}

	s := start(t, live)
	create(t, s.admin(t), doc(t, service, "web", api.AnnotationStableAddress, "None"))
	address := readAddress(s.admin(t))
	s.stop(t)
	expectMessage(t, os.CopyFS(backup, os.DirFS(live)), "<nil>")
	expectMessage(t, os.Chmod(filepath.Join(backup, "encryption.key"), 0o600), "<nil>")

	for _, o := range []server.Options{{Data: live}, {Data: backup, FromBackup: true}} {
		s := startWith(t, o)
		if got := readAddress(s.admin(t)); got != address {
			t.Errorf("%s has the address %q, want %s", o.Data, got, address)
		}
		_, err := s.admin(t).Create(t.Context(), doc(t, service, "other", api.AnnotationStableAddress, address))
		expectMessage(t, err, "already allocated")
		s.stop(t)
	}
}

func TestFromBackup(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	live, backup := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	const configMap = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":%q,"namespace":"default"}}`
	s := start(t, live)
	create(t, s.admin(t), doc(t, configMap, "kept"))
	s.stop(t)
	if err := os.CopyFS(backup, os.DirFS(live)); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Join(backup, "encryption.key"), 0o600); err != nil {
		t.Fatal(err)
	}
	s = start(t, live)
	c := s.admin(t)
	for _, name := range []string{"a", "b", "lost"} {
		create(t, c, doc(t, configMap, name))
	}
	seen, err := c.List(t.Context(), api.ConfigMap, api.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	s.stop(t)

	newest := seen.Revision
	for i, o := range []server.Options{{Data: backup, FromBackup: true}, {Data: backup}} {
		s := startWith(t, o)
		c := s.admin(t)
		create(t, c, doc(t, configMap, []string{"new", "newer"}[i]))
		now, err := c.List(t.Context(), api.ConfigMap, api.ListOptions{Namespace: "default", FieldSelector: "metadata.name!=kube-root-ca.crt"})
		if err != nil {
			t.Fatal(err)
		}
		if now.Revision <= newest || len(now.Items) != 2+i {
			t.Errorf("start %d: %d objects at revision %d, after %d", i, len(now.Items), now.Revision, newest)
		}
		newest = now.Revision
		if _, err := c.Watch(t.Context(), api.ConfigMap, seen.Revision, api.ListOptions{}); !apierrors.IsResourceExpired(err) {
			t.Errorf("start %d: a watch from before: %v", i, err)
		}
		s.stop(t)
	}
}
