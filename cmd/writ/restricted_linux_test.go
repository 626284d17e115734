package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

// TestSkipsWherePodsCannotRun runs a test and a script without user namespaces.
// 'make restricted' does so with the quick and slow suites.
func TestSkipsWherePodsCannotRun(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	testenv.RequirePods(t)
	self, err := os.Executable()
	must(t, err)

	for ci, result := range map[string]string{"": "SKIP", "true": "FAIL"} {
		cmd := exec.CommandContext(t.Context(), "../../.ci/restricted.sh", self, "-test.v", "-test.run=^TestReleasedCluster$|^TestScripts$/^rolling$")
		cmd.Env = append(os.Environ(), "CI="+ci)
		out, err := cmd.CombinedOutput()
		if (err != nil) != (result == "FAIL") {
			t.Errorf("CI=%s: got error %v", ci, err)
		}

		for _, want := range []string{result + ": TestReleasedCluster", result + ": TestScripts/rolling", "user.max_user_namespaces is 0", "sudo sysctl -w"} {
			if !strings.Contains(string(out), want) {
				t.Errorf("CI=%s: the output lacks %q:\n%s", ci, want, out)
			}
		}
	}
}
