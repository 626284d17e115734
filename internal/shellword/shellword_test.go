//go:build unix

package shellword

import (
	"os/exec"
	"testing"
)

func TestQuoteSurvivesShell(t *testing.T) {
	for _, word := range []string{"", "a/b", "my app", "it's", `.data["a-b"]`, "*", "$HOME", "`echo`", "~", "#a", "a\nb", `a\b`, "a;true", "=a", "HEAD~1", "a=~"} {
		got, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '<%s>' "+Quote(word)+" end").Output()
		if err != nil || string(got) != "<"+word+"><end>" {
			t.Errorf("sh reads %s as %s, %v", Quote(word), got, err)
		}
	}
}
