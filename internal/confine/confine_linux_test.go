package confine

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/testenv"
)

const actionVariable = "CONFINE_TEST_ACTION"

// TestMain makes the test binary the confined program if an action is set.
func TestMain(m *testing.M) {
	action, target, ok := strings.Cut(os.Getenv(actionVariable), " ")
	if !ok {
		os.Exit(m.Run())
	}
	var err error
	switch action {
	case "read":
		_, err = os.ReadFile(target)
	case "list":
		_, err = os.ReadDir(target)
	case "write":
		err = os.WriteFile(target, nil, 0o600)
	case "run":
		_, err = os.StartProcess(target, []string{target, "-c", ":"}, &os.ProcAttr{})
	case "dial":
		_, err = net.Dial("tcp", target)
	}
	fmt.Print(err)
	os.Exit(0)
}

func run(s Sandbox, dir, program string, env ...string) (string, error) {
	var out bytes.Buffer
	cmd := exec.Command(program)
	cmd.Dir, cmd.Env, cmd.Stdout = dir, append(env, "PATH=/usr/bin:/bin"), &out
	wait, err := s.Start(cmd)
	if err == nil {
		err = wait()
	}
	return out.String(), err
}

func requireLandlock(t *testing.T) (abi int) {
	t.Helper()
	abi, err := queryABI()
	if err != nil {
		testenv.SkipOrFail(t, err.Error(), "use Linux 5.13 or later with Landlock enabled")
	}
	return abi
}

func writeScript(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(file, []byte("#!/bin/sh\n"+text), 0o700); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestSandbox(t *testing.T) {
	abi := requireLandlock(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	dir, outside := t.TempDir(), writeScript(t, "")
	if err := os.Symlink(outside, filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	for action, allowed := range map[string]bool{
		"write file": true, "list .": true,
		"read " + outside: false, "read link": false, "write " + outside + ".new": false, "list " + filepath.Dir(outside): false,
		fmt.Sprintf("read /proc/%d/cmdline", os.Getpid()): false,
		"run /bin/sh":                      false,
		"dial " + listener.Addr().String(): abi < 4,
	} {
		// The unconfined run shows that only the sandbox stops the action.
		for s, want := range map[Sandbox]bool{{}: true, {files: true}: allowed} {
			if out, err := run(s, dir, self, actionVariable+"="+action); err != nil || (out == "<nil>") != want {
				t.Errorf("%s in %+v: got %q, %v; want success: %t", action, s, out, err, want)
			}
		}
	}
	if _, err := os.ReadFile(outside); err != nil {
		t.Errorf("the caller is confined too: %v", err)
	}
}

func TestSelectKeepsNamespaces(t *testing.T) {
	requireLandlock(t)
	script := writeScript(t, "echo a >file")
	probe := func(s Sandbox) error {
		_, err := run(s, t.TempDir(), script)
		return err
	}
	want := Sandbox{files: true, namespaces: probe(Sandbox{namespaces: true}) == nil}
	if got, err := Select(WithPolicy(t.Context(), Optional), probe); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

// disableLandlock makes the calling thread see a kernel without Landlock.
func disableLandlock() error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the system call's number
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_LANDLOCK_CREATE_RULESET, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); errno != 0 {
		return errno
	}
	return nil
}

func TestSelect(t *testing.T) {
	requireLandlock(t)
	direct := writeScript(t, "")
	shim := writeScript(t, "exec "+direct)
	for _, tt := range []struct {
		name, program   string
		policy          Policy
		noLandlock      bool
		variable, paths string
		want            string // "confined", "unconfined" or part of a hint
	}{
		{name: "no Landlock", program: direct, noLandlock: true, want: "unconfined"},
		{name: "no Landlock, required", program: direct, noLandlock: true, policy: Required, want: "--sync-unconfined-tools"},
		{name: "no Landlock, optional", program: direct, noLandlock: true, policy: Optional, want: "unconfined"},
		{name: "shim", program: shim, want: "unconfined"},
		{name: "direct", program: direct, want: "confined"},
		{name: "shim with paths", program: shim, policy: Required, paths: filepath.Dir(direct), want: "confined"},
		{name: "shim, required by the user", program: shim, variable: "required", want: policyVariable},
		{name: "shim allowed, required", program: shim, policy: Required, variable: "optional", want: "--sync-unconfined-tools"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Setenv(policyVariable, tt.variable)
			t.Setenv(pathsVariable, tt.paths)
			var s Sandbox
			dir, done := t.TempDir(), make(chan error)
			go runOnDisposableThread(func() {
				var err error
				if tt.noLandlock {
					err = disableLandlock()
				}
				if err == nil {
					s, err = Select(WithPolicy(t.Context(), tt.policy), func(s Sandbox) error {
						_, err := run(s, dir, tt.program)
						return err
					})
				}
				done <- err
			})
			err := <-done
			if refusal, ok := errors.AsType[*Error](err); ok {
				if strings.HasSuffix(tt.want, "confined") || !strings.Contains(refusal.Hint, tt.want) {
					t.Errorf("got %v (%s), want %s", err, refusal.Hint, tt.want)
				}
			} else if got := map[bool]string{true: "confined", false: "unconfined"}[s.files]; err != nil || got != tt.want {
				t.Errorf("got %s, %v; want %s", got, err, tt.want)
			}
		})
	}
}
