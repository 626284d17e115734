package phrase

import (
	"strings"
	"testing"
)

func TestPhrases(t *testing.T) {
	words := []string{"a", "b", "c", "d"}
	for _, c := range [][2]string{
		{Count(0, "pod"), "0 pods"},
		{Count(1, "pod"), "1 pod"},
		{JoinOr(nil), ""},
		{JoinOr(words[:1]), "a"},
		{JoinOr(words[:2]), "a or b"},
		{JoinAnd(words), "a, b, c and d"},
		{JoinFirst(words, 4), "a, b, c, d"},
		{JoinFirst(words, 2), "a, b and 2 more"},
		{strings.Join(KeepFirst(words, 1), "|"), "a|and 3 more"},
		{strings.Join(words, ""), "abcd"},
	} {
		if got, want := c[0], c[1]; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
