package envvar_test

import (
	"slices"
	"testing"

	"github.com/writ-dev/writ/internal/envvar"
)

func TestReferences(t *testing.T) {
	for _, c := range []struct {
		text, expanded string
		names          []string
	}{
		{"$A $", "$A $", nil},
		{"$(B)$(A)$(B)", "$(B)1$(B)", []string{"B", "A"}},
		{"$$(A)", "$(A)", nil},
		{"$$$(A)", "$1", []string{"A"}},
		{"$(A $$", "$(A $", nil},
		{"$(echo $(A))", "$(echo $(A))", []string{"echo $(A"}},
	} {
		expanded := envvar.Expand(c.text, func(name string) (string, bool) { return "1", name == "A" })
		if expanded != c.expanded {
			t.Errorf("%q expands to %q, want %q", c.text, expanded, c.expanded)
		}
		if names := envvar.ListReferences(c.text); !slices.Equal(names, c.names) {
			t.Errorf("%q refers to %q, want %q", c.text, names, c.names)
		}
	}
}
