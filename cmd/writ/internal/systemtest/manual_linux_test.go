package systemtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
)

// The manual's worked cases are tests. A comment on the line before a fenced block says
// what to do with it:
//
//	<!-- file: NAME -->       write it to NAME
//	<!-- edit: NAME -->       apply it, a diff without headers, to NAME
//	<!-- run -->              run its "$ " lines, and compare their output with the others
//	<!-- run: retry -->       the same, until the output matches
//	<!-- run: background -->  the same, but leave the command running
//	<!-- run: interrupt -->   the same, after Ctrl-C has ended those that were left running
//	<!-- output -->           wait until the last command that was left running prints it
//
// In output, "..." stands for any text, or by itself for any lines, and
// what varies between runs is ignored.
// A command must fail if and only if its output has a line that starts with "error".
var markedBlock = regexp.MustCompile("(?m)^<!-- (file|edit|run|output)(?:: (.+))? -->\n```\\w*\n((?s).*?)^```$")

// volatile matches hashes, times, durations, addresses, pod names, counters and home directories.
var volatile = regexp.MustCompile(`\b[0-9a-f]{7,64}\b|pod/[a-z0-9-]+|\d{4}-\d\d-\d\d \d\d:\d\d:\d\d|\b(\d[\d.]*(ms|µs|s|m))+\b|` +
	`\d+\.\d+\.\d+\.\d+(:\d+)?|at revision \d+|\s\d+ +\w+s +add to|file://\S+`)

func matchOutput(got, want string) bool {
	normalize := func(text string) (lines []string) {
		for line := range strings.Lines(text) {
			if line = strings.Join(strings.Fields(volatile.ReplaceAllString(line, "*")), " "); line != "" {
				lines = append(lines, line+"\n")
			}
		}
		return lines
	}
	pattern := "^"
	for _, line := range normalize(want) {
		if line == "...\n" {
			pattern += "(.*\n)*"
		} else {
			pattern += strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")
		}
	}
	return regexp.MustCompile(pattern + "$").MatchString(strings.Join(normalize(got), ""))
}

func TestMatchOutput(t *testing.T) {
	for _, c := range []struct {
		got, want string
		matches   bool
	}{
		{"ready  after 1.2s\n", "ready after 980ms\n", true},
		{"a\nb\nc\n", "a\n...\n", true},
		{"a\nb\n", "a\n", false},
		{"a\n", "", false},
		{"b\na\n", "a\n...\nb\n", false},
		{"1 to create\n", "2 to create\n", false},
		{"app.cue:9:2\n", "app.cue:8:2\n", false},
	} {
		if got := matchOutput(c.got, c.want); got != c.matches {
			t.Errorf("matchOutput(%q, %q) = %t", c.got, c.want, got)
		}
	}
}

func readPage(t testing.TB, name string) string {
	text, err := os.ReadFile(harness.FindSource("docs/" + name + ".md"))
	must(t, err)
	return string(text)
}

func TestTutorialHasNoUntestedOutput(t *testing.T) {
	for name := range tutorials {
		if rest := markedBlock.ReplaceAllString(readPage(t, name), ""); strings.Contains(rest, "```console") {
			t.Errorf("a console block of %s has no <!-- run --> comment", name)
		}
	}
}

// tutorials are the pages that need Kubernetes, with the name that each gives its context.
var tutorials = map[string]string{"tutorial": "my-cluster", "tutorial-macos-windows": "kind-kind"}

// routesGuide continues the tutorial before its clean-up. The README's example follows it.
const routesGuide = "routes"

var tutorialImages = []standIn{{"python.tar", "library/python:3.13-slim", v1.Config{Env: []string{standInPath}}}}

// testManual runs the tutorials against the Kubernetes cluster of kubeconfig, and each
// guide with marked blocks against a Writ cluster of its own.
func testManual(t *testing.T, kubeconfig string) {
	for _, name := range slices.Sorted(maps.Keys(tutorials)) {
		t.Run(name, func(t *testing.T) {
			r := newReader(t)
			for variable, value := range configureBuildah(t) {
				r.runCommand("export "+variable+"="+value, "", "")
			}

			r.runCommand("mkdir ~/.kube && kubectl config view --flatten --kubeconfig "+kubeconfig+" >~/.kube/config", "", "")
			r.runCommand("kubectl config rename-context test "+tutorials[name], "...\n", "")
			r.runCommand("export EDGE="+traefikAddress, "", "")

			text := readPage(t, name)
			if name == "tutorial" {
				const cleanUp = "\n## Clean up\n"
				steps, end, hasEnd := strings.Cut(text, cleanUp)
				if !hasEnd {
					t.Fatalf("the tutorial has no heading %q", cleanUp)
				}
				text = steps + readPage(t, routesGuide) + readPage(t, "../README") + end
			}
			r.followText(text)
		})
	}

	pages, err := filepath.Glob(harness.FindSource("docs/*.md"))
	must(t, err)
	for _, file := range pages {
		name := strings.TrimSuffix(filepath.Base(file), ".md")
		if tutorials[name] != "" || slices.Contains([]string{platformGuide, developGuide, routesGuide}, name) || !markedBlock.MatchString(readPage(t, name)) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newReader(t)
			r.runCommand("export KUBECONFIG=~/data/admin.kubeconfig", "", "")
			r.runCommand("writ server --data ~/data --listen 127.0.0.1:0 2>&1 | sed -u 's/^serving.*/serving/'", "...\nserving\n...\n", "background")
			r.runCommand("writ agent --kubeconfig ~/data/node.kubeconfig --name node --http-port 0 --https-port 0", "...\n", "background")
			r.followText(readPage(t, name))
		})
	}
}

// reader follows a page in a shell whose directory and variables last between commands.
type reader struct {
	t    testing.TB
	home string
	// user runs the commands, if it is not nil.
	user *syscall.Credential
	// stops end the commands that were left running, and return their errors.
	stops []func() error
	// readOutput returns what the last of those commands has printed.
	readOutput func() (string, error)
}

func newReader(t testing.TB) *reader {
	r := &reader{t: t, home: harness.CreateReadableDir(t)}
	must(t, os.WriteFile(filepath.Join(r.home, "state"), nil, 0o644))
	r.runCommand("git config --global user.name test && git config --global user.email test@example.com", "", "")
	return r
}

// becomeUser gives the home directory to a user, who runs the next commands.
func (r *reader) becomeUser(id uint32) {
	r.runCommand(fmt.Sprintf("chown -R %[1]d:%[1]d ~", id), "", "")
	r.user = &syscall.Credential{Uid: id, Gid: id}
}

// stopCommands interrupts the commands that were left running, which must then succeed.
func (r *reader) stopCommands() {
	for _, stop := range r.stops {
		must(r.t, stop())
	}
	r.stops = nil
}

func (r *reader) followText(page string) {
	for _, m := range markedBlock.FindAllStringSubmatch(page, -1) {
		action, argument, text := m[1], m[2], m[3]
		if action == "run" && argument == "interrupt" {
			r.stopCommands()
			argument = ""
		}
		if action == "output" {
			r.runCommand("the command that was left running", "...\n"+text+"...\n", action)
			continue
		}
		if action == "run" {
			for _, step := range strings.Split("\n"+text, "\n$ ")[1:] {
				command, want, _ := strings.Cut(step, "\n")
				r.runCommand(command, want, argument)
			}
			continue
		}
		dir, err := r.newCommand(r.t.Context(), "pwd").Output()
		must(r.t, err)
		file := filepath.Join(strings.TrimSpace(string(dir)), argument)
		if action == "edit" {
			text = r.applyDiff(file, text)
		}
		must(r.t, os.MkdirAll(filepath.Dir(file), 0o755))
		must(r.t, os.WriteFile(file, []byte(text), 0o644))
	}
}

func (r *reader) applyDiff(file, diff string) string {
	var before, after string
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			before += line[1:]
		}
		if line[0] != '-' {
			after += line[1:]
		}
	}
	text, err := os.ReadFile(file)
	must(r.t, err)
	if strings.Count(string(text), before) != 1 {
		r.t.Fatalf("%s does not have these lines once:\n%s", file, before)
	}
	return strings.Replace(string(text), before, after, 1)
}

func (r *reader) newCommand(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-c", ". ~/state\n"+script)
	cmd.Dir = r.home
	cmd.Env = []string{"HOME=" + r.home, "PATH=" + harness.BinDir + ":" + os.Getenv("PATH"), "WRIT_REGISTRY_MIRRORS=*=" + mirror}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: r.user}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = time.Minute
	return cmd
}

func (r *reader) runCommand(command, want, mode string) {
	r.t.Helper()
	run := func() (string, error) {
		ctx, cancel := context.WithTimeout(r.t.Context(), 6*time.Minute)
		defer cancel()
		out, err := r.newCommand(ctx, "trap '{ export -p; echo cd $PWD; } >~/state' EXIT\n"+command).CombinedOutput()
		return string(out), err
	}
	if mode == "background" {
		r.readOutput = r.startCommand(command)
	}
	if mode == "background" || mode == "output" {
		run = r.readOutput
	}
	mustFail := strings.Contains("\n"+want, "\nerror")
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(500 * time.Millisecond) {
		got, err := run()
		if matchOutput(got, want) && (err != nil) == mustFail {
			r.t.Logf("$ %s\n%s", command, got)
			return
		}
		if mode == "" || time.Now().After(deadline) {
			r.t.Fatalf("$ %s\n%s(error: %v)\nthe manual shows:\n%s", command, got, err, want)
		}
	}
}

// startCommand runs a command until the test ends, and returns a function that reads its output.
func (r *reader) startCommand(command string) func() (string, error) {
	log, err := os.CreateTemp(r.home, "output")
	must(r.t, err)
	must(r.t, log.Chmod(0o644))

	cmd := r.newCommand(r.t.Context(), command)
	cmd.Stdout, cmd.Stderr = log, log
	must(r.t, cmd.Start())
	wait := sync.OnceValue(cmd.Wait)
	r.stops = append(r.stops, func() error { return errors.Join(syscall.Kill(-cmd.Process.Pid, syscall.SIGINT), wait()) })
	r.t.Cleanup(func() {
		_ = wait() // the test's context has interrupted it
		log.Close()
	})
	return func() (string, error) {
		text, err := os.ReadFile(log.Name())
		return string(text), err
	}
}
