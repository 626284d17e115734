package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	// quickSuite holds the tests that declare no suite.
	quickSuite = "quick"
	// taggedSuite holds the files with the build tag of that name.
	taggedSuite = "clientset"
	// productTag is that of the Makefile, which the flag for taggedSuite would replace.
	productTag = "kustomize_disable_go_plugin_support"
)

var (
	testName = regexp.MustCompile(`^(Test|Example|Fuzz)`)
	suiteTag = regexp.MustCompile(`(?m)^//go:build ` + taggedSuite + `\b`)
)

// A testFunction is a top-level test, with the suites of itself and of its subtests.
type testFunction struct {
	pkg, name string
	suites    []string
}

// A function is what one function of a test file declares and refers to.
type function struct {
	suites []string
	// calls holds the names that it calls, or passes to a call.
	calls []string
}

// findTests reads the tests of the packages from their source, in the order of the patterns.
func findTests(goCommand string, patterns []string) ([]testFunction, error) {
	const format = "{{.ImportPath}}\t{{.Dir}}{{range .TestGoFiles}}\t{{.}}{{end}}{{range .XTestGoFiles}}\t{{.}}{{end}}"
	cmd := exec.Command(goCommand, append([]string{"list", "-find", "-tags=" + taggedSuite, "-f", format}, patterns...)...)
	cmd.Stderr = os.Stderr
	listing, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages: %w", err)
	}

	var tests []testFunction
	for line := range strings.Lines(string(listing)) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		functions := map[string]function{}
		for _, name := range fields[2:] {
			if err := addFunctions(functions, filepath.Join(fields[1], name)); err != nil {
				return nil, err
			}
		}

		found, err := listTests(fields[0], functions)
		if err != nil {
			return nil, err
		}
		tests = append(tests, found...)
	}
	return tests, nil
}

// addFunctions reads the functions of a file. Methods get names that no call resolves to.
func addFunctions(functions map[string]function, filename string) error {
	text, err := os.ReadFile(filename)
	if err != nil {
		return err
	}

	file, err := parser.ParseFile(token.NewFileSet(), filename, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}

	isTagged := suiteTag.Match(text[:file.Package-file.FileStart])
	for _, declaration := range file.Decls {
		name := "a method or variable in " + filepath.Base(filename)
		if d, ok := declaration.(*ast.FuncDecl); ok && d.Recv == nil {
			name = d.Name.Name
		}

		f := functions[name]
		if isTagged && testName.MatchString(name) {
			f.suites = append(f.suites, taggedSuite)
		}
		if err := f.addCalls(declaration); err != nil {
			return fmt.Errorf("%s: %s: %w", filename, name, err)
		}
		functions[name] = f
	}
	return nil
}

func (f *function) addCalls(declaration ast.Decl) error {
	for node := range ast.Preorder(declaration) {
		call, ok := node.(*ast.CallExpr)
		if !ok {
			continue
		}

		for _, operand := range append([]ast.Expr{call.Fun}, call.Args...) {
			if identifier, ok := operand.(*ast.Ident); ok {
				f.calls = append(f.calls, identifier.Name)
			}
		}

		if types.ExprString(call.Fun) != "testenv.RequireSuite" || len(call.Args) < 2 {
			continue
		}
		for _, argument := range call.Args[1:] {
			literal, ok := argument.(*ast.BasicLit)
			if !ok {
				return errors.New("the suites of RequireSuite must be string literals")
			}
			f.suites = append(f.suites, strings.Trim(literal.Value, "\"`"))
		}
	}
	return nil
}

// listTests gives each test the suites of the functions that it reaches. A declaration
// that no test reaches is an error, because no suite would run the test that it skips.
func listTests(pkg string, functions map[string]function) ([]testFunction, error) {
	var tests []testFunction
	reachedByAny := map[string]bool{}

	for _, name := range slices.Sorted(maps.Keys(functions)) {
		if !testName.MatchString(name) || name == "TestMain" {
			continue
		}

		reached := map[string]bool{}
		suites := collectSuites(functions, name, reached)
		if len(suites) == 0 {
			suites = []string{quickSuite}
		}

		tests = append(tests, testFunction{pkg: pkg, name: name, suites: suites})
		maps.Copy(reachedByAny, reached)
	}

	for name, f := range functions {
		if len(f.suites) > 0 && !reachedByAny[name] {
			return nil, fmt.Errorf("%s: %s declares a suite, but no test calls it by name: move RequireSuite into the tests", pkg, name)
		}
	}
	return tests, nil
}

func collectSuites(functions map[string]function, name string, reached map[string]bool) []string {
	if reached[name] {
		return nil
	}
	reached[name] = true

	suites := slices.Clone(functions[name].suites)
	for _, callee := range functions[name].calls {
		suites = append(suites, collectSuites(functions, callee, reached)...)
	}
	return suites
}
