package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/writ-dev/writ/internal/testenv"
)

const repository = "../../../.."

func writeReference(w io.Writer, cmd *cobra.Command) {
	fmt.Fprintf(w, "\n## %s\n\n%s.\n\n```\n", strings.Replace(cmd.CommandPath(), "writ project", "writ help project", 1), cmd.Short)
	hideSwitchValues(cmd)

	var parts []string
	if cmd.Runnable() {
		parts = append(parts, cmd.UseLine())
	}
	for _, part := range [][2]string{{"Aliases: ", strings.Join(cmd.Aliases, ", ")}, {"", cmd.Long}, {"Examples:\n", cmd.Example}, {"Flags:\n", cmd.LocalFlags().FlagUsages()}} {
		if part[1] != "" {
			parts = append(parts, part[0]+strings.TrimRight(part[1], "\n"))
		}
	}
	fmt.Fprintf(w, "%s\n```\n", strings.Join(parts, "\n\n"))
	for _, sub := range cmd.Commands() {
		if !sub.Hidden {
			writeReference(w, sub)
		}
	}
}

func TestReferenceIsCurrent(t *testing.T) {
	want := bytes.NewBufferString("<!-- Generated from the commands' help by 'make docs'. Do not edit. -->\n# CLI reference\n")
	writeReference(want, new(app).root())
	compareGenerated(t, "docs/cli.md", want.Bytes())
}

// compareGenerated checks a generated page, or with WRIT_UPDATE writes it.
func compareGenerated(t *testing.T, name string, want []byte) {
	t.Helper()
	testenv.CompareGenerated(t, filepath.Join(repository, name), want)
}

func readManual(t *testing.T) map[string]string {
	files, err := filepath.Glob(filepath.Join(repository, "docs/*.md"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no pages: %v", err)
	}

	for depth := 1; depth <= 5; depth++ {
		notes, _ := filepath.Glob(filepath.Join(repository, strings.Repeat("*/", depth), "DESIGN.md")) // the pattern is valid
		files = append(files, notes...)
	}

	for _, name := range []string{
		"README.md", "CHANGELOG.md", "CONTRIBUTING.md", ".github/SECURITY.md", ".ci/RELEASING.md",
		"cmd/writ/internal/systemtest/README.md", "nodeagent/internal/network/TESTING.md",
	} {
		files = append(files, filepath.Join(repository, name))
	}

	pages := map[string]string{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		pages[file] = string(text)
	}
	return pages
}

var (
	invocation = regexp.MustCompile("(?m)(?:^ *|[`'(]|[$|&·] |\\./cmd/)writ ([a-z][^`'\n|&;#·(]*)")
	codeSpan   = regexp.MustCompile("`([^`\n]+)`")
	flagName   = regexp.MustCompile(`(?:^| )(--[a-z][-a-z]*|-[a-zA-Z]\b)`)
	localLink  = regexp.MustCompile(`\]\(([^):#]*)(?:#([^)]*))?\)`)
)

// checkInvocation reports an unknown command or flag in the words after "writ".
func checkInvocation(root *cobra.Command, line string) error {
	line, _, _ = strings.Cut(line, "  ")   // an explanation may follow
	line, _, _ = strings.Cut(line, " -- ") // so may the command of another program
	cmd, rest, err := root.Find(strings.Fields(strings.TrimPrefix(line, "help ")))
	if err != nil || cmd.HasSubCommands() && len(rest) > 0 && unicode.IsLower(rune(rest[0][0])) {
		return errors.New("unknown command")
	}
	cmd.InitDefaultHelpFlag() // also merges the inherited flags
	for _, m := range flagName.FindAllStringSubmatch(line, -1) {
		if name, long := strings.CutPrefix(m[1], "--"); long && cmd.Flag(name) == nil || !long && cmd.Flags().ShorthandLookup(name[1:]) == nil {
			return fmt.Errorf("unknown flag %s", m[1])
		}
	}
	return nil
}

// listCommandLine returns one line for each command and each of its flags.
func listCommandLine(cmd *cobra.Command) []string {
	lines := []string{cmd.CommandPath()}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		lines = append(lines, cmd.CommandPath()+" --"+f.Name)
	})
	for _, sub := range cmd.Commands() {
		lines = append(lines, listCommandLine(sub)...)
	}
	return lines
}

func TestManualNamesRealCommands(t *testing.T) {
	root := new(app).root()
	root.InitDefaultCompletionCmd()
	for _, wrong := range []string{"deploy .", "sync start", "version --target kube", "plan -Z"} {
		if checkInvocation(root, wrong) == nil {
			t.Errorf("writ %s passes the check", wrong)
		}
	}
	all := strings.Join(listCommandLine(root), " \n") + " \n"
	for file, text := range readManual(t) {
		if filepath.Base(file) == "CHANGELOG.md" {
			continue // it names the commands and flags that were removed
		}

		var lines []string
		for _, m := range invocation.FindAllStringSubmatch(text, -1) {
			lines = append(lines, m[1])
		}
		for _, m := range codeSpan.FindAllStringSubmatch(text, -1) {
			first, rest, _ := strings.Cut(m[1], " ")
			if strings.Contains(all, "\nwrit "+first+" \n") && strings.Contains(rest, "--") {
				lines = append(lines, m[1]) // a command without "writ"
			} else if flag := flagName.FindString(first); strings.HasPrefix(flag, "--") && !strings.Contains(all, " "+flag+" ") {
				t.Errorf("%s: no command has the flag %s", file, flag)
			}
		}
		for _, line := range lines {
			if err := checkInvocation(root, line); err != nil {
				t.Errorf("%s: writ %s: %v", file, line, err)
			}
		}
	}
}

var (
	heading     = regexp.MustCompile(`(?m)^#+ (.*)`)
	punctuation = regexp.MustCompile(`[^-\w ]`)
)

// hasAnchor reports whether GitHub derives the anchor from one of a page's headings.
func hasAnchor(page, anchor string) bool {
	return slices.ContainsFunc(heading.FindAllStringSubmatch(page, -1), func(m []string) bool {
		return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor
	})
}

func TestManualLinks(t *testing.T) {
	pages := readManual(t)
	for file, text := range pages {
		name := filepath.Base(file)
		needsIndex := name != "README.md" && name != "DESIGN.md"
		if needsIndex && !strings.Contains(pages[filepath.Join(repository, "docs/README.md")], name+")") {
			t.Errorf("docs/README.md does not link to %s", name)
		}
		for _, m := range localLink.FindAllStringSubmatch(codeSpan.ReplaceAllString(text, ""), -1) {
			target := filepath.Join(filepath.Dir(file), cmp.Or(m[1], filepath.Base(file)))
			_, err := os.Stat(target)
			if err != nil || m[2] != "" && !hasAnchor(pages[target], m[2]) {
				t.Errorf("%s: broken link %s", file, m[0])
			}
		}
	}
}

func TestManualListsErrorCodes(t *testing.T) {
	page := readManual(t)[filepath.Join(repository, "docs/errors.md")]
	code := regexp.MustCompile(`"([A-Z]{3,}[01]\d\d)"|Code: +"([A-Z]{4,})",`)
	for _, dir := range []string{"apply", "cluster/api", "cmd", "lang", "render"} {
		err := filepath.WalkDir(filepath.Join(repository, dir), func(file string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
				return err
			}
			source, err := os.ReadFile(file)
			for _, m := range code.FindAllStringSubmatch(string(source), -1) {
				if !strings.Contains(page, "`"+m[1]+m[2]+"`") {
					t.Errorf("docs/errors.md lacks %s%s from %s", m[1], m[2], file)
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
