package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

// TestTemplateLinksOnlyPlainURLs runs each template's jq program for the output of 'writ get copies'.
func TestTemplateLinksOnlyPlainURLs(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	testenv.RequireProgram(t, "jq")
	const plain = "https://a.example/"
	tests := []struct {
		name string
		urls []string
		want string
	}{
		{"none", nil, "the copy has no URL"},
		{"addresses", []string{plain, "tcp://[fd00::1]:5432"}, "<" + plain + "> <tcp://[fd00::1]:5432>"},
		{"markup", []string{plain, "http://a>[b](c)/", plain + "\n", "http://@team/"}, "<" + plain + "> and 3 more in the log"},
		{"too long", []string{plain, "http://" + strings.Repeat("a", 300)}, "<" + plain + "> and 1 more in the log"},
		{"too many", slices.Repeat([]string{plain}, 500), strings.Repeat("<"+plain+"> ", 10) + "and 490 more in the log"},
	}

	for _, file := range []string{"github.yaml", "gitlab.yaml"} {
		template, err := os.ReadFile(filepath.Join("..", "..", "examples", "review", file))
		if err != nil {
			t.Fatal(err)
		}
		program := regexp.MustCompile(`writ get copies .* jq --raw-output '([^']*)'`).FindSubmatch(template)
		if program == nil {
			t.Fatalf("%s does not format the output of 'writ get copies'", file)
		}

		for _, test := range tests {
			urls, _ := json.Marshal(test.urls)
			cmd := exec.CommandContext(t.Context(), "jq", "--raw-output", string(program[1]))
			cmd.Stdin = strings.NewReader(`[{"expires":"2030-01-02T03:04:05Z","urls":` + string(urls) + `}]`)

			got, err := cmd.CombinedOutput()
			if want := test.want + " (expires on 2030-01-02)\n"; err != nil || string(got) != want {
				t.Errorf("%s, %s: got %q and error %v, want %q", file, test.name, got, err, want)
			}
		}
	}
}
