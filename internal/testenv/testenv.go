// Package testenv lets a test declare its suite and what it needs:
//
//	testenv.RequireSuite(t, "system")
//	testenv.RequirePods(t)
//	kubectl := testenv.RequireKubectl(t)
//
// It skips a test that this machine cannot run, and records the reason and the fix as
// attributes of the test, which make prints at its end. With CI set, a missing program or
// kernel feature fails the test instead.
package testenv

import (
	"os"
	"os/exec"
	"runtime"
	"sync"
	"testing"

	"github.com/writ-dev/writ/internal/hostcheck"
)

// The probe starts the test binary again, which need not have a TestMain.
func init() { hostcheck.Init() }

// Even root's tests need user namespaces, because some act as an ordinary user.
var probeRootless = sync.OnceValue(func() *hostcheck.Restriction { return hostcheck.Probe(true) })

// CanRunPods reports whether RequirePods lets a test run.
func CanRunPods() bool { return probeRootless() == nil }

// RequirePods is for a test that runs pods or creates namespaces.
func RequirePods(t testing.TB) {
	t.Helper()
	preventCaching()
	if r := probeRootless(); r != nil {
		SkipOrFail(t, "pods cannot run: "+r.Cause, r.Fix)
	}
}

// RequireProgram returns the path of a program that the test needs.
func RequireProgram(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		SkipOrFail(t, name+" is not installed", "install it, or add it to PATH")
	}
	return path
}

// Symlink creates a symbolic link. It skips the test on Windows without the privilege
// for that, and under Wine, which reports success but creates nothing.
func Symlink(t testing.TB, target, link string) {
	t.Helper()
	err := os.Symlink(target, link)
	if err == nil {
		_, err = os.Lstat(link)
	}

	if err != nil && runtime.GOOS == "windows" {
		SkipOrFail(t, "cannot create a symlink: "+err.Error(), "use Windows in Developer Mode")
	} else if err != nil {
		t.Fatal(err)
	}
}

// IsRoot reports whether this is the machine's root, and not that of a user namespace.
func IsRoot() bool { return os.Geteuid() == 0 && !hostcheck.IsInUserNamespace() }

// RequireRoot skips the test for other users, even with CI set.
func RequireRoot(t testing.TB) {
	t.Helper()
	if !IsRoot() {
		skip(t, "not running as root", "run the tests as root")
	}
}

// IsFull reports whether this is 'make full', which adds repeats and long tests.
func IsFull() bool { return os.Getenv("WRIT_FULL") != "" }

// RequireFull is for a test that takes long, or that repeats others in another set-up.
func RequireFull(t testing.TB) {
	t.Helper()
	if !IsFull() {
		t.Skip("WRIT_FULL is not set: run 'make full'")
	}
}

// ChooseRounds returns the number of rounds or seeds of a property test.
func ChooseRounds(quick, full uint64) uint64 {
	if IsFull() {
		return full
	}
	return quick
}

// SkipOrFail ends a test that lacks something. reason and fix are one line each.
func SkipOrFail(t testing.TB, reason, fix string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatalf("%s; %s (without CI set, this test is skipped)", reason, fix)
	}
	skip(t, reason, fix)
}

func skip(t testing.TB, reason, fix string) {
	t.Helper()
	preventCaching()
	t.Attr("skip-reason", reason)
	t.Attr("skip-fix", fix)
	t.Skipf("%s; %s", reason, fix)
}

// preventCaching keeps go test from repeating this result after the machine has changed.
// Its cache key has the variables that a test reads, and make changes this one in each run.
func preventCaching() { _ = os.Getenv("WRIT_TEST_RUN") }
