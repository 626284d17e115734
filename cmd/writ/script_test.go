package main

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestMain(m *testing.M) { harness.Main(m) }

// scriptSuite matches the declaration of a script that is not quick.
var scriptSuite = regexp.MustCompile(`(?m)^requires (slow|system)\b`)

// TestScripts runs the scripts that need no shared set-up. A script is quick unless its
// requirements start with another suite:
//
//	requires slow pods kubectl
func TestScripts(t *testing.T) {
	testenv.RequireSuite(t, "quick", "slow", "system")
	t.Parallel()
	params := harness.ConfigureScripts(t, "testdata/script", nil)

	setup := params.Setup
	params.Setup = func(e *testscript.Env) error {
		t := e.T().(testing.TB)
		requireScriptSuite(t, filepath.Join(params.Dir, path.Base(t.Name())+".txtar"))
		return setup(e)
	}

	requireFeatures := params.Cmds["requires"]
	params.Cmds["requires"] = func(ts *testscript.TestScript, neg bool, features []string) {
		if scriptSuite.MatchString("requires " + strings.Join(features, " ")) {
			features = features[1:]
		}
		requireFeatures(ts, neg, features)
	}

	testscript.Run(t, params)
}

func requireScriptSuite(t testing.TB, file string) {
	text, err := os.ReadFile(file)
	must(t, err)

	switch string(scriptSuite.Find(text)) {
	case "requires slow":
		testenv.RequireSuite(t, "slow")
	case "requires system":
		testenv.RequireSuite(t, "system")
	default:
		testenv.RequireSuite(t, "quick")
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
