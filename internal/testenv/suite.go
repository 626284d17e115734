package testenv

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"
)

// IsSuiteSelected reports whether WRIT_SUITES, a list with commas, names the suite.
// Without that variable, only the suite "quick" is selected.
func IsSuiteSelected(suite string) bool {
	selected := cmp.Or(os.Getenv("WRIT_SUITES"), "quick")
	return slices.Contains(strings.Split(selected, ","), suite)
}

// RequireSuite declares the suite of a test or subtest, and skips it unless that suite is
// selected. A suite has the name of the make target that runs it. A test that declares
// nothing is quick. A test that declares suites must list the suites of its subtests too.
//
// make finds a suite's tests by reading these calls. The suites must therefore be string
// literals, and the call must be in the test or in a function of its package that it names.
func RequireSuite(t testing.TB, suite string, more ...string) {
	t.Helper()
	if IsSuiteSelected(suite) || slices.ContainsFunc(more, IsSuiteSelected) {
		return
	}

	t.Attr("skip-suite", suite)
	t.Skipf("this test is in the suite %[1]s: run its make target, or set WRIT_SUITES=%[1]s", suite)
}
