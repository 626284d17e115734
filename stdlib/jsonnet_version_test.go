package stdlib_test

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

// TestLibraryUsesOnlyKnownFunctions protects the users of a vendored library. CI installs
// Jsonnet 0.18, the oldest version that the manual promises.
func TestLibraryUsesOnlyKnownFunctions(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	output, err := exec.CommandContext(t.Context(), testenv.RequireProgram(t, "jsonnet"), "-e", "std.objectFieldsAll(std)").Output()
	if err != nil {
		t.Fatal(err)
	}

	var known []string
	if err := json.Unmarshal(output, &known); err != nil {
		t.Fatal(err)
	}

	files, _ := filepath.Glob("jsonnet/writ/*.libsonnet") // the pattern is valid
	call := regexp.MustCompile(`\bstd\.(\w+)\(`)
	for _, file := range append(files, "jsonnet/writ.libsonnet") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		for _, m := range call.FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains(known, m[1]) {
				t.Errorf("%s calls %s, which the installed jsonnet lacks", file, strings.TrimSuffix(m[0], "("))
			}
		}
	}
}
