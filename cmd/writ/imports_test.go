package main

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

// clientsetPackages have code for every Kubernetes API group. Compiling them would add
// half to the time of a cold build.
var clientsetPackages = regexp.MustCompile(`^k8s\.io/client-go/(kubernetes|informers|listers|applyconfigurations|discovery)(/|$)`)

// TestBuildLacksClientset checks the transitive imports of the binary and of all tests.
// Files that need those packages have the build tag clientset.
func TestBuildLacksClientset(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "go", "list", "-deps", "-test", "-f", `{{.ImportPath}}:{{join .Imports " "}}`, "../../...")
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil || !strings.Contains(string(out), "\nk8s.io/client-go/rest:") {
		t.Fatalf("go list did not list the dependencies: %v", err)
	}

	for line := range strings.Lines(string(out)) {
		importer, imports, _ := strings.Cut(line, ":")
		for imported := range strings.FieldsSeq(imports) {
			if clientsetPackages.MatchString(imported) && !clientsetPackages.MatchString(importer) {
				t.Errorf("%s imports %s; 'go mod why' shows what needs it", importer, imported)
			}
		}
	}
}
