package jointoken

import (
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
)

func TestLifetime(t *testing.T) {
	s, ctx, now := store.New(store.Options{}), t.Context(), time.Now()
	r, err := registry.New(registry.Options{Store: s, Proposer: store.Local(s)})
	if err != nil {
		t.Fatal(err)
	}
	c := r.As(registry.System)
	if err := c.Bootstrap(ctx); err != nil {
		t.Fatal(err)
	}
	token, err := Create(ctx, c, []byte("ca"), now.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	mistyped := token
	mistyped.secret = randomHex(secretBytes)
	for _, step := range []struct {
		token Token
		after time.Duration
		want  string
	}{{token, 0, ""}, {mistyped, 0, "not valid"}, {token, time.Hour, "expired at"}, {token, 26 * time.Hour, "not valid"}} {
		if err := Prune(ctx, c, now.Add(step.after)); err != nil {
			t.Fatal(err)
		}
		err := Verify(ctx, c, step.token, now.Add(step.after))
		if (err == nil) != (step.want == "") || err != nil && !strings.Contains(err.Error(), step.want) {
			t.Errorf("after %s: got %v, want %q", step.after, err, step.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("writ1.01234567." + strings.Repeat("a", 32) + "." + hash(nil) + "\n")
	f.Add("writ1...")
	f.Fuzz(func(t *testing.T, text string) {
		if token, err := Parse(text); err == nil && token.Text() != strings.TrimSpace(text) {
			t.Errorf("%q was parsed as %q", text, token.Text())
		}
	})
}
