package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// startDir is read before any test changes the working directory.
var startDir, _ = os.Getwd()

// LocateInstalled returns the path of a file or directory that make installs for the tests,
// whether or not it exists. name is relative to WRIT_BIN, or else to the module's bin.
func LocateInstalled(name string) string {
	if bin := os.Getenv("WRIT_BIN"); bin != "" {
		return filepath.Join(bin, name)
	}

	for dir := startDir; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return filepath.Join(dir, "bin", name)
		}
	}
	return filepath.Join(startDir, "bin", name)
}

// RequireInstalled is [LocateInstalled] for a file or directory that the test needs.
func RequireInstalled(t testing.TB, name string) string {
	t.Helper()
	path := LocateInstalled(name)
	if _, err := os.Stat(path); err != nil {
		SkipOrFail(t, "bin/"+name+" is not installed", "run this test with its make target")
	}
	return path
}

// RequireKubectl returns the path of the kubectl that make has found or built.
func RequireKubectl(t testing.TB) string {
	t.Helper()
	path, err := exec.LookPath(LocateInstalled("kubectl"))
	if err != nil {
		SkipOrFail(t, "bin/kubectl is not installed", "run 'make kubectl', which finds or builds it")
	}
	return path
}
