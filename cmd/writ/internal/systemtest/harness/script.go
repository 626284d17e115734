package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/internal/testenv"
)

// ConfigureScripts returns the parameters for the scripts of a directory. It adds more to their
// environment.
func ConfigureScripts(t *testing.T, dir string, more map[string]string) testscript.Params {
	return testscript.Params{
		Dir:         dir,
		WorkdirRoot: CreateReadableDir(t),
		Setup: func(e *testscript.Env) error {
			e.Values[TestKey{}] = e.T()
			home := filepath.Join(e.WorkDir, "home")
			if err := os.MkdirAll(home, 0o777); err != nil {
				return err
			}
			goroot, gomod, gocache := ReadGoEnv()
			e.Setenv("PATH", BinDir+":"+filepath.Join(goroot, "bin")+":"+os.Getenv("PATH"))
			e.Setenv("HOME", home)
			e.Setenv("ROOT", findRoot())
			e.Setenv("GOMODCACHE", gomod)
			e.Setenv("GOCACHE", gocache)
			e.Setenv("GOFLAGS", "-buildvcs=false")
			e.Setenv("KUBECTL", filepath.Join(BinDir, "kubectl"))
			e.Setenv("NO_COLOR", "1")
			e.Setenv("WRIT_SETTLE", "0")
			e.Setenv("WRIT_NETWORK_DELAY", "0")
			// No script may contact a public registry: nothing listens on this port.
			e.Setenv("WRIT_REGISTRY_MIRRORS", "*=127.0.0.1:1")
			for name, v := range more {
				e.Setenv(name, v)
			}
			return nil
		},
		Condition: func(cond string) (bool, error) {
			if cond == "root" {
				return testenv.IsRoot(), nil
			}
			if cond == "full" {
				return testenv.IsFull(), nil
			}
			if cond == "kubernetes" { // the server is kube-apiserver
				return more["TARGET"] == "kube", nil
			}
			return false, fmt.Errorf("unknown condition %q", cond)
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"kubectl":    kubectl,
			"waitfor":    waitFor,
			"eventually": eventually,
			"family":     family,
			"nothing":    nothing,
			"capture":    capture,
			"fetch":      fetch,
			"forge":      forge,
			"requires":   requireFeatures,
		},
	}
}

// TestKey is the key of a script's testing.TB.
type TestKey struct{}

// requireFeatures skips the rest of a script unless pods can run, the user is root, or a
// program is installed. See package testenv.
//
//	requires pods root kubectl git
func requireFeatures(ts *testscript.TestScript, _ bool, features []string) {
	t := ts.Value(TestKey{}).(testing.TB)
	for _, feature := range features {
		switch feature {
		case "pods":
			testenv.RequirePods(t)
		case "root":
			testenv.RequireRoot(t)
		case "kubectl":
			testenv.RequireKubectl(t)
		default:
			testenv.RequireProgram(t, feature)
		}
	}
}

// kubectl runs the real one, as exec does; see `make kubectl`.
//
//	kubectl get pods
func kubectl(ts *testscript.TestScript, neg bool, args []string) {
	// With fewer collections, kubectl starts in a quarter less CPU time. writ keeps its own setting.
	previous := ts.Getenv("GOGC")
	ts.Setenv("GOGC", "400")
	defer ts.Setenv("GOGC", previous)

	err := ts.Exec(ts.Getenv("KUBECTL"), args...)

	// 'kubectl wait' fails on the null conditions of a CRD that no controller has seen yet.
	deadline := time.Now().Add(time.Minute)
	for err != nil && strings.Contains(ts.ReadFile("stderr"), ".status.conditions accessor error") && time.Now().Before(deadline) {
		time.Sleep(100 * time.Millisecond)
		err = ts.Exec(ts.Getenv("KUBECTL"), args...)
	}

	switch {
	case err != nil && !neg:
		ts.Fatalf("kubectl: %v", err)
	case err == nil && neg:
		ts.Fatalf("kubectl succeeded")
	}
}

var failed = regexp.MustCompile("(?m)^error: ")

// waitFor polls until a file matches a pattern; its default limit is 60 s. A
// line that starts with "error:" ends it, since nothing more will come.
//
//	waitfor up.out 'ready .*'
func waitFor(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) < 2 || neg {
		ts.Fatalf("usage: waitfor FILE PATTERN [SECONDS]")
	}
	limit := 60
	if len(args) > 2 {
		n, err := strconv.Atoi(args[2])
		ts.Check(err)
		limit = n
	}
	re, err := regexp.Compile("(?m)" + args[1])
	ts.Check(err)
	deadline := time.Now().Add(time.Duration(limit) * time.Second)
	for {
		b, _ := os.ReadFile(ts.MkAbs(args[0]))
		if re.Match(b) {
			return
		}
		if time.Now().After(deadline) || failed.Match(b) {
			ts.Fatalf("%s does not match %q within %d s:\n%s", args[0], args[1], limit, b)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// eventually runs a program until its standard output matches a pattern, for at
// most 60 s.
//
//	eventually 'Running' writ get pods
func eventually(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) < 2 || neg {
		ts.Fatalf("usage: eventually PATTERN PROGRAM [ARG...]")
	}
	re, err := regexp.Compile("(?m)" + args[0])
	ts.Check(err)
	deadline := time.Now().Add(time.Minute)
	for pause := sleep.NewBackoff(50*time.Millisecond, 5*time.Second); ; time.Sleep(pause.Next()) {
		err := ts.Exec(args[1], args[2:]...)
		if re.MatchString(ts.ReadFile("stdout")) {
			return
		}
		if time.Now().After(deadline) {
			ts.Fatalf("no match for %q within 60 s (last error: %v, last output: %.200q)", args[0], err, ts.ReadFile("stdout"))
		}
	}
}

// capture sets a variable to the first group of a pattern in a file.
//
//	capture URL up.out '(http://[0-9.:]+)'
func capture(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 3 || neg {
		ts.Fatalf("usage: capture VARIABLE FILE PATTERN")
	}
	re, err := regexp.Compile("(?m)" + args[2])
	ts.Check(err)
	m := re.FindStringSubmatch(ts.ReadFile(args[1]))
	if m == nil {
		ts.Fatalf("%s does not match %q:\n%s", args[1], args[2], ts.ReadFile(args[1]))
	}
	ts.Setenv(args[0], m[1])
}

// fetch reads an http URL until it answers 200, and keeps the body in a file.
//
//	fetch $URL page.html
func fetch(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 2 || neg {
		ts.Fatalf("usage: fetch URL FILE")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	var last error
	for ctx.Err() == nil {
		out, err := readPage(args[0])
		if err == nil {
			ts.Check(os.WriteFile(ts.MkAbs(args[1]), out, 0o644))
			return
		}
		last = err
		time.Sleep(100 * time.Millisecond)
	}
	ts.Fatalf("%s: %v", args[0], last)
}

func readPage(url string) ([]byte, error) {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(url)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		return nil, errors.New(response.Status)
	}
	return io.ReadAll(response.Body)
}
