// Package harness runs the writ command for tests: as scripts, as a server, and beside a
// Kubernetes control plane. The test binary itself is the command, so a package that uses
// it must call [Main] from TestMain. Only tests import it.
package harness

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/cli"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/hello"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

// BinDir holds a copy of the test binary named writ; a process of that name
// is the command, so the tests need no build of their own.
var BinDir string

// Main runs the tests of a package, or the command if the binary was started as writ.
func Main(m *testing.M) {
	sandbox.Init()
	containerd.Init()
	nodeagent.Init()
	if filepath.Base(os.Args[0]) == "writ" || hello.IsInvoked() {
		os.Exit(cli.Main(os.Args[1:], os.Stdout, os.Stderr))
	}
	os.Exit(runTests(m))
}

func runTests(m *testing.M) int {
	dir, err := os.MkdirTemp("", "writ-test-")
	if err == nil {
		defer os.RemoveAll(dir)
		BinDir = dir
		err = installWrit(dir)
	}
	if err == nil {
		err = os.Symlink(testenv.LocateInstalled("kubectl"), filepath.Join(dir, "kubectl"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "install the command for the tests:", err)
		return 1
	}

	// Most pods of the tests have no probe. Only the scripts about that pay for the wait.
	os.Setenv("WRIT_SETTLE", "0")
	os.Setenv("WRIT_NETWORK_DELAY", "0")
	return m.Run()
}

// installWrit copies this binary, or the one that WRIT_BINARY names, to where
// other users may run it.
func installWrit(dir string) error {
	if err := os.Chmod(dir, 0o755); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	in, err := os.Open(cmp.Or(os.Getenv("WRIT_BINARY"), self))
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(filepath.Join(dir, "writ"), os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

var runGoEnv = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "env", "GOROOT", "GOMODCACHE", "GOCACHE").Output()
})

// ReadGoEnv returns GOROOT, GOMODCACHE and GOCACHE.
func ReadGoEnv() (goroot, gomod, gocache string) {
	out, err := runGoEnv()
	if err != nil {
		return "", "", ""
	}
	f := strings.Split(strings.TrimSpace(string(out)), "\n")
	return f[0], f[1], f[2]
}

// CreateReadableDir creates a working directory that other users can enter.
func CreateReadableDir(t testing.TB) string {
	dir, err := os.MkdirTemp("", "writ-script-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// FindSource returns the absolute path of a file, given its path in the repository.
func FindSource(name string) string {
	return filepath.Join(findRoot(), name)
}

var findRoot = sync.OnceValue(func() string {
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	panic("the tests must run in the repository")
})

// WriteFile writes a file of a test.
func WriteFile(t testing.TB, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
