package stdlib_test

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

// copyPaused backs up the volume as Writ does without a dump: it copies the files
// while all processes are stopped. It returns the copy's directory.
func (s *server) copyPaused() string {
	s.t.Helper()
	for _, variable := range s.env {
		if strings.HasPrefix(variable.Name, "WRIT_DUMP_") {
			s.t.Fatalf("the container has the variable %s, want no dump", variable.Name)
		}
	}

	s.await("the pause", s.pauseProcesses)
	backup := s.t.TempDir()
	must(s.t, os.CopyFS(backup, os.DirFS(s.locate("data"))))

	for _, pid := range s.listProcesses() {
		_ = syscall.Kill(pid, syscall.SIGCONT)
	}
	return backup
}

// pauseProcesses sends SIGSTOP to the server's processes, and succeeds if all their
// threads had already stopped.
func (s *server) pauseProcesses() (err error) {
	for _, pid := range s.listProcesses() {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
		for _, file := range files {
			status, _ := os.ReadFile(file)
			// A shell that waits in vfork for a stopped child cannot stop, and does not write.
			isWaitingShell := len(files) == 1 && strings.Contains(string(status), "State:\tD") && strings.HasPrefix(string(status), "Name:\tsh\n")
			if !strings.Contains(string(status), "State:\tT") && !isWaitingShell {
				err = fmt.Errorf("process %d is running", pid)
			}
		}
		_ = syscall.Kill(pid, syscall.SIGSTOP)
	}
	return err
}

// restoreCopy replaces a stopped server's volume with the result of copyPaused, and
// empties /tmp as a new container does.
func (s *server) restoreCopy(backup string) {
	s.t.Helper()
	must(s.t, os.RemoveAll(s.locate("data")))
	must(s.t, os.CopyFS(s.locate("data"), os.DirFS(backup)))

	must(s.t, os.RemoveAll(s.locate("tmp")))
	must(s.t, os.Mkdir(s.locate("tmp"), 0o755))
}

// checkSynchronousWrites succeeds if the files with a suffix have the attribute S.
// On a file system without it, the server must have logged a warning instead. A
// killed process loses nothing that it wrote, so only this tells of a power cut.
func (s *server) checkSynchronousWrites(suffix string) error {
	probe := exec.Command("sh", "-c", "chattr +S . && touch file && lsattr file | grep -q S")
	probe.Dir = s.t.TempDir()
	if probe.Run() != nil {
		if !strings.Contains(s.readFile("log"), "does not support chattr +S") {
			return fmt.Errorf("the log has no warning that %s files are not synced", suffix)
		}
		return nil
	}

	var files []string
	_ = filepath.WalkDir(s.locate("data"), func(path string, _ fs.DirEntry, _ error) error {
		if strings.HasSuffix(path, suffix) {
			files = append(files, path)
		}
		return nil
	})
	if len(files) == 0 {
		return fmt.Errorf("the volume has no %s file", suffix)
	}

	output, err := exec.Command("lsattr", files...).Output()
	for line := range strings.Lines(string(output)) {
		if attributes, _, _ := strings.Cut(line, " "); !strings.Contains(attributes, "S") {
			return fmt.Errorf("a file is not synchronous: %s", line)
		}
	}
	return err
}

// forEachUnsyncedClass runs a test with the classes whose servers do not sync their writes.
func forEachUnsyncedClass(t *testing.T, test func(*testing.T, *server)) {
	t.Parallel()
	t.Run("amqp", func(t *testing.T) { test(t, newAMQPServer(t)) })
	t.Run("s3", func(t *testing.T) {
		s, _ := newS3Server(t)
		test(t, s)
	})
}

// mountVolume puts the server's volume on a new file system.
func (s *server) mountVolume(fileSystem string) {
	testenv.RequireRoot(s.t)
	mkfs := testenv.RequireProgram(s.t, "mkfs."+fileSystem)

	disk := filepath.Join(s.t.TempDir(), "disk")
	must(s.t, os.WriteFile(disk, nil, 0o600))
	must(s.t, os.Truncate(disk, 300<<20))
	runProgram(s.t, exec.Command(mkfs, "-q", disk))
	runProgram(s.t, exec.Command("mount", "-o", "loop", disk, s.locate("data")))

	s.t.Cleanup(func() {
		s.stop(syscall.SIGKILL)
		must(s.t, syscall.Unmount(s.locate("data"), syscall.MNT_DETACH))
	})
}

func TestClassIsDurableOnExt4(t *testing.T) {
	forEachUnsyncedClass(t, func(t *testing.T, s *server) {
		s.mountVolume("ext4")
		s.restartWith("durability", "required")
		s.checkLogOmits("chattr")
	})
}

func TestClassNeedsConsentOnBtrfs(t *testing.T) {
	forEachUnsyncedClass(t, func(t *testing.T, s *server) {
		s.mountVolume("btrfs")
		testUnsyncedWrites(s)
	})
}

func TestClassNeedsConsentToUnsyncedWrites(t *testing.T) {
	forEachUnsyncedClass(t, func(t *testing.T, s *server) {
		s.script = "chattr() { echo 'Operation not supported' >&2; }\n" + s.script
		testUnsyncedWrites(s)
	})
}

func testUnsyncedWrites(s *server) {
	// A restart must not take the refused volume for an existing instance.
	s.params["durability"] = "required"
	for range 2 {
		s.checkRefusal("best-effort")
	}

	s.restartWith("durability", "best-effort")
	s.stop(syscall.SIGTERM)

	// Existing data always opens.
	s.restartWith("durability", "required")
}
