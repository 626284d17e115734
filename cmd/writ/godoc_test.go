package main

import (
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// maxExported bounds the packages that other modules can import.
const maxExported = 80

// TestPackageDocs checks that each package that the architecture page offers to users
// has a runnable example, and that every exported one has a comment.
func TestPackageDocs(t *testing.T) {
	page, err := os.ReadFile("../../docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "## Go packages for users")
	table, _, _ = strings.Cut(table, "\n## ")
	example := regexp.MustCompile(`(?ms)^func Example.*// Output:`)
	exported := 0

	for pkg := range readImports(t) {
		if strings.Contains(pkg, "internal") || strings.HasPrefix(pkg, "examples/") {
			continue
		}
		files, _ := filepath.Glob(filepath.Join("../..", pkg, "*.go")) // the pattern is valid
		var name, comment string
		hasExample := false
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if strings.HasSuffix(file, "_test.go") {
				hasExample = hasExample || example.Match(text)
				continue
			}
			parsed, err := parser.ParseFile(token.NewFileSet(), file, text, parser.PackageClauseOnly|parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			name, comment = parsed.Name.Name, comment+parsed.Doc.Text()
		}
		if name == "main" {
			continue
		}

		exported++
		if strings.Contains(table, "`"+pkg+"`") && !hasExample {
			t.Errorf("%s has no runnable example", pkg)
		}
		if comment == "" {
			t.Errorf("%s has no package comment", pkg)
		}
	}

	if exported > maxExported {
		t.Errorf("%d packages are exported, and the limit is %d; move one under internal", exported, maxExported)
	}
}
