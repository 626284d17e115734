package stdlib_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/internal/testenv"
)

const (
	// serverPort is below the ephemeral range. Each server has its own loopback address.
	serverPort = "15439"
	// patience bounds every wait. It is long because the tests do not assert speed.
	patience = 90 * time.Second
	nobody   = 65534
)

var serverCount atomic.Int32

// A server runs a class's script outside a container, with its paths below dir.
type server struct {
	t      *testing.T
	dir    string
	host   string
	script string
	path   string
	// env are the container's variables.
	env []corev1.EnvVar
	// extraEnv has the NAME=VALUE pairs that keep parallel servers apart.
	extraEnv []string
	// replacements has further pairs of old and new text for localize.
	replacements []string
	// params has the text of the instance's parameters.
	params map[string]string
	// user is nil unless the test runs as root, which PostgreSQL refuses.
	user *syscall.Credential
	cmd  *exec.Cmd
}

// findClassPrograms returns the directories to search before PATH, separated by colons.
// RabbitMQ's own scripts come first, because the package's wrappers change the directory or
// the user. Debian keeps initdb and mariadbd out of PATH.
func findClassPrograms(t *testing.T) string {
	postgres, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	must(t, err)
	slices.Reverse(postgres)

	classes := testenv.RequireInstalled(t, "classes")
	dirs := []string{filepath.Join(classes, "lib/rabbitmq/sbin"), filepath.Join(classes, "bin")}
	return strings.Join(slices.Concat(dirs, postgres, []string{"/usr/sbin"}), ":")
}

// newServer prepares a server with the login writ_a_1, and makes the test parallel.
func newServer(t *testing.T, class string) *server {
	testenv.RequireSuite(t, "classes")
	programs := findClassPrograms(t)
	t.Parallel()

	// Unlike t.TempDir, this is short enough for a socket and open to another user.
	dir, err := os.MkdirTemp("", "class")
	must(t, err)
	container := renderClassPod(t, "main.jsonnet", class+"()").Containers[0]
	s := &server{
		t: t, dir: dir, path: programs + ":" + os.Getenv("PATH"),
		host:   fmt.Sprintf("127.%d.%d.%d", 1+os.Getpid()/256%250, os.Getpid()%256, 1+serverCount.Add(1)%250),
		script: container.Command[2],
		env:    container.Env,
		// The tests run on any file system.
		params: map[string]string{"durability": "best-effort", "createDatabases": "false"},
	}
	if os.Geteuid() == 0 {
		s.user = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	t.Cleanup(func() {
		s.stop(syscall.SIGKILL)
		if t.Failed() {
			log := s.readFile("log")
			t.Logf("the end of the server's log:\n%s", log[max(0, len(log)-3000):])
		}
		must(t, os.RemoveAll(dir))
	})
	for _, name := range []string{"data", "tmp", "users", "bin"} {
		must(t, os.Mkdir(s.locate(name), 0o755))
	}
	s.addLogin("writ_a_1")
	return s
}

// forEachShell runs a test with the host's tools, and with only BusyBox's as on Alpine.
func forEachShell(t *testing.T, class string, test func(*testing.T, *server)) {
	t.Parallel()
	t.Run("host", func(t *testing.T) { test(t, newServer(t, class)) })
	t.Run("busybox", func(t *testing.T) {
		s := newServer(t, class)
		s.useBusyBox("initdb", "pg_resetwal", "postgres", "psql", "redis-server", "redis-cli")
		test(t, s)
	})
}

// useBusyBox limits the server's PATH to the programs and BusyBox's tools.
func (s *server) useBusyBox(programs ...string) {
	for _, name := range programs {
		must(s.t, os.Symlink(s.findProgram(name), s.locate("bin/"+name)))
	}

	busybox := s.findProgram("busybox")
	applets, err := exec.Command(busybox, "--list").Output()
	must(s.t, err)
	for name := range strings.FieldsSeq(string(applets)) {
		if !slices.Contains(programs, name) {
			must(s.t, os.Symlink(busybox, s.locate("bin/"+name)))
		}
	}
	s.path = s.locate("bin")
}

func (s *server) findProgram(name string) string {
	for _, dir := range filepath.SplitList(s.path) {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return path
		}
	}
	s.t.Fatalf("%s is not in %s", name, s.path)
	return ""
}

// keepUserIfUnreachable runs the server as the test's user if no other can reach the
// program, as when it is installed in a checkout in root's home directory.
func (s *server) keepUserIfUnreachable(program string) {
	if !s.canReach(program) {
		s.user = nil
	}
}

// canReach reports whether the server's user can run a program.
func (s *server) canReach(program string) bool {
	cmd := exec.Command("test", "-x", s.findProgram(program))
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.user}
	return cmd.Run() == nil
}

func (s *server) locate(name string) string { return filepath.Join(s.dir, name) }

// readFile returns "" for a missing file.
func (s *server) readFile(name string) string {
	data, _ := os.ReadFile(s.locate(name))
	return string(data)
}

func (s *server) writeFile(name, text string) {
	must(s.t, os.WriteFile(s.locate("next"), []byte(text), 0o644))
	must(s.t, os.Rename(s.locate("next"), s.locate(name)))
}

func derivePassword(login string) string { return "secret-" + login }

func (s *server) addLogin(login string) { s.writeFile("users/"+login, derivePassword(login)) }

func (s *server) removeLogin(login string) { must(s.t, os.Remove(s.locate("users/"+login))) }

// rotate changes the files as 'writ rotate --now' does.
func (s *server) rotate() {
	s.addLogin("writ_a_2")
	s.removeLogin("writ_a_1")
}

// localize moves a script's paths below dir, and its listener to the server's address.
func (s *server) localize(script string) string {
	script = strings.NewReplacer(s.replacements...).Replace(script)

	return strings.NewReplacer(
		"docs/databases.md", "docs/databases.md", "/dev/termination-log", s.locate("termination-log"),
		"/tmp", s.locate("tmp"), "/data", s.locate("data"), "/var/run/secrets/writ.dev/consumers", s.locate("users"),
		"listen_addresses='*'", "listen_addresses="+s.host,
		"--protected-mode no", "--protected-mode no --bind "+s.host+" --port "+serverPort+" --maxclients 50",
		"--port=3306", "--bind-address="+s.host+" --port="+serverPort,
		"start_tcp_listener(5672", `start_tcp_listener({"`+s.host+`", `+serverPort+"}",
		"-s3.ip.bind=0.0.0.0 -s3.port=8333", "-s3.ip.bind="+s.host+" -s3.port="+serverPort,
		"/sys/fs/cgroup", s.locate("cgroup"),
	).Replace(script)
}

// buildCommand returns a command that runs a script as the container would.
func (s *server) buildCommand(script string) *exec.Cmd {
	cmd := exec.Command(s.findProgram("sh"), "-ec", s.localize(script))
	cmd.Dir = s.dir
	cmd.Env = append([]string{"PATH=" + s.path, "PGPORT=" + serverPort}, s.extraEnv...)
	for _, variable := range s.env {
		if name, ok := strings.CutPrefix(variable.Value, paramPrefix); ok {
			cmd.Env = append(cmd.Env, variable.Name+"="+s.params[name])
		}
	}

	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: s.user}
	return cmd
}

func (s *server) findVariable(name string) string {
	for _, variable := range s.env {
		if variable.Name == name {
			return variable.Value
		}
	}
	s.t.Fatalf("the container has no variable %s", name)
	return ""
}

// dump returns the output of the class's dump command.
func (s *server) dump() []byte {
	s.t.Helper()
	var stderr strings.Builder
	cmd := s.buildCommand(s.findVariable("WRIT_DUMP_COMMAND"))
	cmd.Stderr = &stderr

	output, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("dump: %v\n%s", err, &stderr)
	}
	return output
}

// restoreFile replaces a stopped server's volume with a dump that is one file.
func (s *server) restoreFile(dump []byte) {
	must(s.t, os.RemoveAll(s.locate("data")))
	must(s.t, os.Mkdir(s.locate("data"), 0o755))
	must(s.t, os.WriteFile(s.localize(s.findVariable("WRIT_DUMP_PATH")), dump, 0o644))
}

// launch starts the script and does not wait.
func (s *server) launch() {
	must(s.t, os.RemoveAll(s.locate("tmp/ready")))
	log, err := os.OpenFile(s.locate("log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	must(s.t, err)
	defer log.Close()
	if s.user != nil {
		must(s.t, filepath.WalkDir(s.dir, func(path string, _ fs.DirEntry, err error) error {
			return errors.Join(err, os.Lchown(path, nobody, nobody))
		}))
	}
	cmd := s.buildCommand(s.script)
	cmd.Stdout = log
	cmd.Stderr = log
	must(s.t, cmd.Start())
	s.cmd = cmd
}

// start starts the script and waits for its startup probe.
func (s *server) start() {
	s.t.Helper()
	s.launch()
	s.await("the startup probe", func() error {
		_, err := os.Stat(s.locate("tmp/ready"))
		return err
	})
}

// restartWith changes a parameter. It kills the server, because open sessions delay a shutdown.
func (s *server) restartWith(param, text string) {
	s.t.Helper()
	s.stop(syscall.SIGKILL)
	s.params[param] = text
	s.start()
}

// checkRefusal starts the script, which must fail with the texts in its last line. It returns that line.
func (s *server) checkRefusal(texts ...string) string {
	s.t.Helper()
	s.writeFile("termination-log", "")
	s.launch()
	s.await("the refusal", func() error {
		if _, err := os.Stat(s.locate("tmp/ready")); err == nil {
			s.t.Fatal("the server is ready, want a refusal")
		}
		if len(s.listProcesses()) > 0 {
			return errors.New("the script is running")
		}
		return nil
	})
	must(s.t, requireError(s.cmd.Wait(), "exit status 1"))
	s.cmd = nil

	log := strings.TrimSpace(s.readFile("log"))
	line := log[strings.LastIndex(log, "\n")+1:]
	for _, text := range texts {
		if !strings.Contains(line, text) {
			s.t.Errorf("the last line %q lacks %q", line, text)
		}
	}
	return line
}

// startReleased is start with a script of testdata/released. The next start is an upgrade.
func (s *server) startReleased(name string) {
	s.t.Helper()
	current := s.script

	s.script = readReleasedScript(s.t, name)
	s.start()
	s.script = current
}

func readReleasedScript(t *testing.T, name string) string {
	t.Helper()
	script, err := os.ReadFile(filepath.Join("testdata/released", name))
	must(t, err)
	return string(script)
}

// interruptInitialization kills the script as soon as a file matches the pattern.
func (s *server) interruptInitialization(pattern string) {
	s.t.Helper()
	s.launch()
	s.await("a file "+pattern, func() error {
		if files, _ := filepath.Glob(s.locate(pattern)); len(files) == 0 {
			return os.ErrNotExist
		}
		return nil
	})
	s.stop(syscall.SIGKILL)
}

// listProcesses returns the IDs of the server's processes. Some leave the process
// group, but all work below dir.
func (s *server) listProcesses() []int {
	var pids []int
	links, _ := filepath.Glob("/proc/[0-9]*/cwd")
	for _, link := range links {
		if cwd, _ := os.Readlink(link); strings.HasPrefix(cwd+"/", s.dir+"/") {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(link)))
			pids = append(pids, pid)
		}
	}
	return pids
}

// stop acts like a container runtime: it signals the first process, waits for
// it, and kills the rest.
func (s *server) stop(signal syscall.Signal) {
	if s.cmd == nil {
		return
	}
	cmd := s.cmd
	s.cmd = nil
	_ = cmd.Process.Signal(signal)
	timer := time.AfterFunc(patience, func() { _ = cmd.Process.Kill() })
	err := cmd.Wait()
	timer.Stop()
	if err != nil && signal != syscall.SIGKILL {
		s.t.Errorf("stop with %v: %v", signal, err)
	}
	s.await("the end of all processes", func() (err error) {
		for _, pid := range s.listProcesses() {
			_ = syscall.Kill(pid, syscall.SIGKILL)
			err = fmt.Errorf("process %d is running", pid)
		}
		return err
	})
}

// await retries check until it succeeds.
func (s *server) await(what string, check func() error) {
	s.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("wait for %s: %v", what, err)
		}
	}
}

// checkLogOmits fails the test if the server's log contains one of the texts.
func (s *server) checkLogOmits(texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		if strings.Contains(s.readFile("log"), text) {
			s.t.Errorf("the log has %q", text)
		}
	}
}

// requireError succeeds if err is not nil and contains want.
func requireError(err error, want string) error {
	if err == nil || !strings.Contains(err.Error(), want) {
		return fmt.Errorf("the result is %q, want an error with %q", fmt.Sprint(err), want)
	}
	return nil
}

// runProgram returns the output of a command, which must succeed.
func runProgram(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd.Path, err, output)
	}
	return string(output)
}
