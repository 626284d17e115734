package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

// testFileStart begins a test file, and stands in for package testenv.
const testFileStart = `package a

import ("os"; "os/exec"; "strings"; "testing")

// rerun runs TestA in a second process, and reports whether this is that process.
func rerun(t *testing.T) bool {
	if os.Getenv("INSIDE") != "" {
		return true
	}
	cmd := exec.Command(os.Args[0], "-test.run=TestA", "-test.v")
	cmd.Env = []string{"INSIDE=1"}
	cmd.Stdout = t.Output()
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	return false
}

type environment struct{}

var testenv environment

func (environment) RequireSuite(t *testing.T, suite string) {
	if !strings.Contains(os.Getenv("WRIT_SUITES"), suite) {
		t.Attr("skip-suite", suite)
		t.SkipNow()
	}
}
`

func runOnModule(t *testing.T, functions string, o options) (string, error) {
	t.Chdir(t.TempDir())
	err := os.CopyFS(".", fstest.MapFS{
		"go.mod":    {Data: []byte("module a\ngo 1.26\n")},
		"a_test.go": {Data: []byte(testFileStart + functions)},
		"b_test.go": {Data: []byte("//go:build clientset\n\npackage a\nimport \"testing\"\nfunc TestTagged(*testing.T) {}")},
	})
	if err != nil {
		t.Fatal(err)
	}

	o.goCommand = "go"
	o.testFlags = []string{"-vet=off"}

	var out strings.Builder
	err = run(o, &out)
	return out.String(), err
}

func TestReport(t *testing.T) {
	for name, test := range map[string]struct {
		body, want string
		fails      bool
	}{
		"pass":    {`t.Log("quiet")`, "Tests: 1 passed, 0 failed, 0 skipped\n", false},
		"skip":    {`t.Attr("skip-reason", "no git"); t.Attr("skip-fix", "install it"); t.Skip("quiet")`, "1 skipped: no git\n      fix: install it\n", false},
		"fail":    {`t.Error("wrong sum")`, "wrong sum", true},
		"panic":   {`go func() { panic("lost") }(); select {}`, "panic: lost", true},
		"compile": {`missing()`, "undefined: missing", true},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := runOnModule(t, "func TestA(t *testing.T) {"+test.body+"}", options{suites: []string{"quick"}})
			if (err != nil) != test.fails || strings.Contains(got, "FAILED: a") != test.fails {
				t.Errorf("got error %v, want failure %t:\n%s", err, test.fails, got)
			}
			if !strings.Contains(got, test.want) || strings.Contains(got, "quiet") {
				t.Errorf("want %q, and only the output of failures:\n%s", test.want, got)
			}
		})
	}
}

// TestSummaryNamesFailures checks the last lines, because a CI log is often cut to them.
func TestSummaryNamesFailures(t *testing.T) {
	const subtests = `
	t.Run("bad", func(t *testing.T) { t.Parallel(); t.Log("started"); t.Error("wrong sum\ngot 3") })
	t.Run("good", func(t *testing.T) { t.Parallel(); t.Log("quiet") })`
	const script = `t.Log("> exec writ\nFAIL: a.txtar:7: unexpected command failure"); t.Log("pods"); t.Fail()`

	for name, test := range map[string]struct{ body, want string }{
		"test":           {`t.Fatal("wrong sum")`, `  TestA\n +a_test.go:\d+: wrong sum\n`},
		"subtest":        {subtests, `  TestA/bad\n +a_test.go:\d+: started\n +a_test.go:\d+: wrong sum\n +got 3\n`},
		"second process": {"if !rerun(t) { return }" + subtests, `  TestA/bad\n +a_test.go:\d+: started\n +a_test.go:\d+: wrong sum\n +got 3\n`},
		"last subtest": {"if !rerun(t) { return }" + `
	t.Run("bad", func(t *testing.T) { t.Log("started"); t.Error("wrong sum") })`, `  TestA/bad\n +a_test.go:\d+: started\n +a_test.go:\d+: wrong sum\n`},
		"cleanup": {`t.Cleanup(func() { t.Log("server") }); t.Fatal("wrong sum")`, `  TestA\n +a_test.go:\d+: wrong sum\n +a_test.go:\d+: server\n`},
		"script":  {script, `  TestA\n +FAIL: a.txtar:7: unexpected command failure\n`},
		"many":    {`for range 12 { t.Run("", (*testing.T).Fail) }`, `(  TestA/#\d+\n){10}  and 2 more\n`},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := runOnModule(t, "func TestA(t *testing.T) {"+test.body+"}", options{suites: []string{"quick"}})
			if err == nil || !regexp.MustCompile(`\nFAILED: a\n`+test.want+`\nSuites left out`).MatchString(got) {
				t.Errorf("got error %v, want a summary with %q:\n%s", err, test.want, got)
			}
		})
	}
}

func TestSuites(t *testing.T) {
	const functions = `
func TestQuick(t *testing.T) {}
func TestDirect(t *testing.T) { testenv.RequireSuite(t, "slow") }
func TestIndirect(t *testing.T) { prepare(t) }
func TestParent(t *testing.T) { t.Run("child", child) }
func prepare(t *testing.T) { testenv.RequireSuite(t, "slow") }
func child(t *testing.T) { testenv.RequireSuite(t, "system") }
`
	for name, test := range map[string]struct {
		suites, pattern, more, want string
		fails                       bool
	}{
		"quick":          {suites: "quick", want: "2 passed, 0 failed, 0 skipped\n\nSuites left out: clientset, slow, system\n"},
		"one suite":      {suites: "slow", want: "2 passed"},
		"two suites":     {suites: "slow,system", want: "4 passed"},
		"build tag":      {suites: "clientset", want: "1 passed"},
		"pattern":        {suites: "slow", pattern: "TestDirect", want: "1 passed"},
		"wrong name":     {suites: "slow", pattern: "TestAbsent", want: "no test that matches", fails: true},
		"wrong suite":    {suites: "slow", pattern: "TestParent/child", want: "their suites are: system", fails: true},
		"subtest":        {suites: "system", pattern: "TestParent/child", want: "2 passed"},
		"wrong subtest":  {suites: "system", pattern: "TestParent/absent", want: "no test that matches", fails: true},
		"only skipped":   {suites: "quick", pattern: "TestSkip", more: `func TestSkip(t *testing.T) { t.Run("a", (*testing.T).SkipNow) }`, want: "no test that matches TestSkip ran", fails: true},
		"method":         {suites: "quick", more: `func (environment) start(t *testing.T) { testenv.RequireSuite(t, "slow") }`, want: "no test calls it by name", fails: true},
		"computed suite": {suites: "quick", more: `func TestComputed(t *testing.T) { testenv.RequireSuite(t, t.Name()) }`, want: "string literals", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := runOnModule(t, functions+test.more, options{suites: strings.Split(test.suites, ","), pattern: test.pattern})
			if got := fmt.Sprint(out, err); (err != nil) != test.fails || !strings.Contains(got, test.want) {
				t.Errorf("want %q and failure %t, got:\n%s", test.want, test.fails, got)
			}
		})
	}
}

func TestLogs(t *testing.T) {
	out, err := runOnModule(t, `func TestA(t *testing.T) { t.Log("20 faults") }`, options{suites: []string{"quick"}, showLogs: true})
	if err != nil || !strings.Contains(out, "20 faults") {
		t.Errorf("got error %v, and:\n%s", err, out)
	}
}

func TestTimes(t *testing.T) {
	out, err := runOnModule(t, "func TestA(*testing.T) {}", options{suites: []string{"quick"}, showTimes: true})
	if err != nil || !regexp.MustCompile(`(?s)Slowest packages.* a TestA\n.*\d s linking`).MatchString(out) {
		t.Errorf("got error %v, and:\n%s", err, out)
	}
}

// TestEverySuiteHasATarget finds a misspelt suite, whose tests would never run.
func TestEverySuiteHasATarget(t *testing.T) {
	t.Chdir("../../..")
	makefile, err := os.ReadFile("Makefile")
	if err != nil {
		t.Fatal(err)
	}

	tests, err := findTests("go", []string{"./..."})
	if err != nil {
		t.Fatal(err)
	}

	for _, suite := range listSuites(tests) {
		if suite != quickSuite && !strings.Contains(string(makefile), "$(call runSuites,"+suite+")") {
			t.Errorf("no target of the Makefile runs the suite %q", suite)
		}
	}
}
