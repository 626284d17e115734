package registry

import (
	"testing"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/store"
)

func TestSaltedLogins(t *testing.T) {
	state := store.New(store.Options{})
	r, err := New(Options{Store: state, Proposer: store.Local(state)})
	if err != nil {
		t.Fatal(err)
	}
	tx := r.As(System).begin()
	seed := tx.ensureSeed()

	derive := func(salt string) (username, password string) {
		b := &api.Binding{Spec: api.BindingSpec{Credentials: []api.Credential{{Generation: 2, Salt: salt}, {Generation: 3, Salt: "later"}}}}
		b.UID = "abc"
		return tx.deriveLogin(b, 2)
	}

	// Stored credentials have no salt, and must keep their logins.
	const released = "writ_ba7816bf8f01cfea_2"
	if username, password := derive(""); username != released || password != access.DeriveSecret(seed, "password", "abc", released) {
		t.Errorf("a credential without a salt has the login %s:%s", username, password)
	}

	issued := map[string]bool{}
	for _, salt := range []string{"", "a", "b"} {
		username, password := derive(salt)
		if issued[username] || issued[password] {
			t.Errorf("the salt %q repeats the login %s:%s", salt, username, password)
		}
		issued[username] = true
		issued[password] = true
	}
}
