package registry_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/rbac"
	"github.com/writ-dev/writ/cluster/registry"
)

// Sources and rollbacks act as a person without their credential, so the rights
// themselves must end, although nothing is written at that moment.
func TestLoginRightsEndAtExpiry(t *testing.T) {
	w := newWorld(t, nil)
	start := w.now
	for name, lifetime := range map[string]time.Duration{"ann": time.Hour, "bob": 2 * time.Hour} {
		login, err := api.Encode(api.LoginKind, &api.Login{
			Name: name,
			Spec: api.LoginSpec{Role: "view", AllNamespaces: true, Expires: metav1.NewTime(start.Add(lifetime)), TokenHash: strings.Repeat("a", 64)},
		})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.As(registry.System).Create(t.Context(), login); err != nil {
			t.Fatal(err)
		}
	}

	for hours, want := range [][2]bool{{true, true}, {false, true}, {false, false}} {
		w.mu.Lock()
		w.now = start.Add(time.Duration(hours) * time.Hour)
		w.mu.Unlock()

		for i, name := range []string{"login:ann", "login:bob"} {
			got := w.Roles().Decide(rbac.User{Name: name}, rbac.Request{Verb: "list", Resource: "pods"})
			if got.Allowed != want[i] {
				t.Errorf("%s after %d hours: got %+v, want allowed to be %t", name, hours, got, want[i])
			}
		}
	}
}
