package systemtest

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

const (
	measuredEdits = 5
	// maxEditRatio is the target for Writ's CPU time, as a multiple of the builder's.
	maxEditRatio = 2
	// maxUnpackedBytes leaves room for the edited file, but for no other layer with files.
	maxUnpackedBytes = 4096
)

// BenchmarkEditWithPodman measures a save under writ up --watch as an ordinary user.
func BenchmarkEditWithPodman(b *testing.B) {
	testenv.RequireProgram(b, "podman")
	parts := findShopParts(b)
	if !harness.EnterIsolatedNetwork(b) {
		return
	}

	r := newRootlessReader(b, parts)
	startGuideProject(b, r, readPage(b, developGuide))
	measureEdits(b, r, "podman build --format=docker --layers -t alone ~/alone && podman save --format=oci-archive -o ~/alone.tar alone", 0)
}

// BenchmarkEditWithDocker does the same with Docker's classic store, which exports plain layers.
func BenchmarkEditWithDocker(b *testing.B) {
	testenv.RequireProgram(b, "runc")
	installed := testenv.RequireInstalled(b, "docker")
	parts := findShopParts(b)
	if _, inside := enterConfinement(b); !inside {
		return
	}

	r := newRootlessReader(b, parts)
	r.user.Groups = []uint32{dockerGroup}
	path := prepareDocker(b, installed)
	socket, daemon := startDocker(b, path, "classic", "--registry-mirror=http://"+mirror)
	r.runCommand("export PATH="+path+" DOCKER_HOST="+socket+" WRIT_BUILDER=docker", "", "")
	r.runCommand("mkdir ~/.docker && ln -s "+dockerPrograms+"/libexec/docker/cli-plugins ~/.docker", "", "")
	r.runCommand("docker version", "...\n", "retry")

	// The engine has no network for build steps.
	startGuideProject(b, r, strings.Replace(readPage(b, developGuide), "\nRUN ", "\nRUN --network=none ", 1))
	measureEdits(b, r, "docker build -t alone ~/alone && docker save alone >~/alone.tar", daemon)
}

// startGuideProject follows the guide to development until writ up --watch runs.
func startGuideProject(b *testing.B, r *reader, guide string) {
	setUp, _, _ := strings.Cut(guide, "\n## Edit")
	r.followText(setUp)
	must(b, os.Chown(filepath.Join(r.home, "notes", "web"), nobody, nobody))
}

// measureEdits edits one line several times. After each edit, the script builds and exports such
// an edit in ~/alone. daemon is the process ID of the builder's daemon, or 0.
func measureEdits(b *testing.B, r *reader, script string, daemon int) {
	r.runCommand("cp -r web ~/alone", "", "")
	measureScript(b, r, script, daemon) // fills the builder's cache

	var own, builder float64
	var unpacked int64
	for i := range measuredEdits {
		bytesBefore := countUnpackedBytes(b, r.home)
		own += measureSave(b, r, fmt.Sprint("Edit ", i))
		unpacked += countUnpackedBytes(b, r.home) - bytesBefore

		// The same text would come from the builder's cache entirely.
		r.runCommand(formatEdit(fmt.Sprint("Alone ", i), "~/alone")+" && rm -f ~/alone.tar", "", "")
		builder += measureScript(b, r, script, daemon)
	}
	r.stopCommands()

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(own/measuredEdits, "writ-cpu-s")
	b.ReportMetric(builder/measuredEdits, "builder-cpu-s")
	b.ReportMetric(own/builder, "writ/builder")
	b.ReportMetric(float64(unpacked/measuredEdits), "unpacked-B")
	if own > maxEditRatio*builder || unpacked > maxUnpackedBytes*measuredEdits {
		b.Errorf("%d edits took %.2f s of CPU time in Writ and %.2f s in the builder, and unpacked %d bytes", measuredEdits, own, builder, unpacked)
	}
}

func formatEdit(text, dir string) string {
	return fmt.Sprintf(`sed -i 's/^    return "[A-Z].*/    return "%s"/' %s/app.py`, text, dir)
}

// measureSave returns Writ's CPU seconds from a save until the new container runs. It then waits
// for the end of the rollout.
func measureSave(b *testing.B, r *reader, text string) float64 {
	old := listWebServers()
	before := readWritCPU()
	r.runCommand(formatEdit(text, "web"), "", "")

	var started []int
	pollProcesses(b, "the new container", func() bool {
		started = slices.DeleteFunc(listWebServers(), func(pid int) bool { return slices.Contains(old, pid) })
		return len(started) > 0
	})
	setUp, _ := readProcessCPU(started[0]) // the process was Writ's until it became the server
	seconds := readWritCPU() + setUp - before

	r.runCommand("curl -sS http://127.0.0.1:30080", text+"\n", "retry")
	pollProcesses(b, "the end of the old container", func() bool {
		return !slices.ContainsFunc(listWebServers(), func(pid int) bool { return slices.Contains(old, pid) })
	})
	return seconds
}

// measureScript returns the CPU seconds of a script, and of a daemon while it runs.
func measureScript(b *testing.B, r *reader, script string, daemon int) float64 {
	before := readTreeCPU(daemon)
	cmd := r.newCommand(b.Context(), script)
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%s: %v\n%s", script, err, out)
	}
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds() + readTreeCPU(daemon) - before
}

func pollProcesses(b *testing.B, what string, isDone func() bool) {
	for deadline := time.Now().Add(3 * time.Minute); !isDone(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			b.Fatalf("timed out waiting for %s", what)
		}
	}
}

// listDescendants returns a process and all processes below it.
func listDescendants(pid int) []harness.Process {
	all := harness.ListProcesses()
	found := slices.DeleteFunc(slices.Clone(all), func(p harness.Process) bool { return p.PID != pid })
	for i := 0; i < len(found); i++ {
		for _, p := range all {
			if p.Parent == found[i].PID {
				found = append(found, p)
			}
		}
	}
	return found
}

func listWebServers() (pids []int) {
	for _, p := range listDescendants(os.Getpid()) {
		if strings.Contains(p.Command, "--bind=:8000") {
			pids = append(pids, p.PID)
		}
	}
	return pids
}

// readWritCPU returns the CPU seconds of the test's writ processes. Their ended children count
// too, such as evaluators and probes, except for the builders.
func readWritCPU() (seconds float64) {
	writ, _ := os.Stat(filepath.Join(harness.BinDir, "writ"))
	for _, p := range listDescendants(os.Getpid()) {
		program, err := os.Stat(fmt.Sprintf("/proc/%d/exe", p.PID))
		if err != nil || p.PID == os.Getpid() || !os.SameFile(program, writ) {
			continue
		}

		own, children := readProcessCPU(p.PID)
		seconds += own
		if !strings.Contains(p.Command, host.BuildWorkerArgument) {
			seconds += children
		}
	}
	return seconds
}

func readTreeCPU(pid int) (seconds float64) {
	for _, p := range listDescendants(pid) {
		own, children := readProcessCPU(p.PID)
		seconds += own + children
	}
	return seconds
}

// readProcessCPU returns the CPU seconds of a process, and of its children that have ended.
func readProcessCPU(pid int) (own, children float64) {
	const utime, ticksPerSecond = 11, 100

	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, 0 // it has ended, and now counts for its parent
	}

	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	var ticks [4]float64
	for i := range ticks {
		ticks[i], _ = strconv.ParseFloat(fields[utime+i], 64)
	}
	return (ticks[0] + ticks[1]) / ticksPerSecond, (ticks[2] + ticks[3]) / ticksPerSecond
}

// countUnpackedBytes returns the size of the image store's unpacked files. Hard links count once.
func countUnpackedBytes(b *testing.B, home string) (total int64) {
	seen := map[uint64]bool{}
	must(b, filepath.WalkDir(filepath.Join(home, ".cache/writ/images/rootfs"), func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}

		if inode := info.Sys().(*syscall.Stat_t).Ino; !seen[inode] {
			seen[inode] = true
			total += info.Size()
		}
		return nil
	}))
	return total
}
