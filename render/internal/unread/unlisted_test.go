package unread

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestListCommentedPaths(t *testing.T) {
	const file = "apps/kustomization.yaml"
	lines := []string{"resources:", "- a # - b", "# - ./c", "patches:", "  # - path: 'd.yaml'"}

	for _, ending := range []string{"\n", "\r\n", "\r"} {
		fsys := fstest.MapFS{file: {Data: []byte(strings.Join(lines, ending))}}
		if got := ListCommentedPaths(fsys, file); !slices.Equal(got, []string{"apps/c", "apps/d.yaml"}) {
			t.Errorf("with %q, got %q", ending, got)
		}
	}
}
