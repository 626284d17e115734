//go:build linux

package sandbox

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// runWithSubIDs runs cmd as nobody, in a private mount namespace where
// /etc/subuid and /etc/subgid hold ranges.
func runWithSubIDs(t *testing.T, cmd *exec.Cmd, ranges string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "subid")
	check(t, os.WriteFile(file, []byte(ranges), 0o644))
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	var out []byte
	result := make(chan error)
	setup.OnThread(func() {
		err := unix.Unshare(unix.CLONE_NEWNS)
		if err == nil {
			err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
		}
		if err == nil {
			err = errors.Join(unix.Mount(file, "/etc/subuid", "", unix.MS_BIND, ""), unix.Mount(file, "/etc/subgid", "", unix.MS_BIND, ""))
		}
		if err == nil {
			out, err = cmd.CombinedOutput()
		}
		result <- err
	})
	if err := <-result; err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

func TestSubordinateIDs(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	testenv.RequirePods(t)
	testenv.RequireRoot(t)
	testenv.RequireProgram(t, "newuidmap")
	dir, env := nobodyHome(t)
	run := func(ranges, variable string, args ...string) string {
		cmd := exec.CommandContext(t.Context(), filepath.Join(dir, "sandbox.test"), args...)
		cmd.Dir, cmd.Env = dir, slices.Concat(env, strings.Fields(variable))
		return runWithSubIDs(t, cmd, ranges)
	}
	for _, helper := range []string{"newuidmap", "newgidmap"} {
		check(t, os.WriteFile(filepath.Join(dir, helper), []byte("#!/bin/sh\necho broken; exit 1\n"), 0o755))
	}
	const ranges = "nobody:300000:1000\n65534:400000:64536\n"
	for _, test := range []struct{ ranges, env, want string }{
		{ranges, "", `remedy ""`},
		{ranges, "PATH=/nonexistent", "`sudo apt install uidmap`, then restart writ"},
		{ranges, "PATH=" + dir, "newuidmap: exit status 1: broken"},
		{"other:100000:65536\n", "", "`sudo usermod --add-subuids 165536-231071 --add-subgids 165536-231071 nobody`"},
	} {
		if got := run(test.ranges, roleEnv+"=remedy "+test.env); !strings.Contains(got, test.want) {
			t.Errorf("%+v: got %s", test, got)
		}
	}
	// The first run unpacks images with one owner, which the second must not reuse.
	run("", "", "-test.run=^TestImageUser$")
	tests := []string{"TestContract", "TestEngineContract", "TestImageUser", "TestNothingIsLeft", "TestDiesWithParent"}
	out := run(ranges, "", "-test.v", "-test.timeout=5m", "-test.run=^("+strings.Join(tests, "|")+")$")
	for _, test := range tests {
		if !strings.Contains(out, "--- PASS: "+test+" ") {
			t.Errorf("%s did not run:\n%s", test, out)
		}
	}
}

func FuzzParseSubIDs(f *testing.F) {
	f.Add("me:100000:65536\n1000:100001:5\n# comment\nme:999:2\nother:200000:1\n")
	f.Fuzz(func(t *testing.T, text string) {
		file := parseSubIDs(text, "me", 1000)
		all := append(file.owned, idRange{first: 1000, count: 1}, idRange{first: file.free, count: subIDCount})
		for i, r := range all {
			if slices.ContainsFunc(all[:i], r.overlaps) {
				t.Errorf("ranges overlap: %+v", all)
			}
		}
	})
}
