package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/health"
)

// writeConstants prints a table of constants, each of which must have a comment.
func writeConstants(t *testing.T, page *bytes.Buffer, title string, constants []constant) {
	t.Helper()
	if len(constants) == 0 {
		t.Errorf("found no constants for the table of each %s", title)
	}

	fmt.Fprintf(page, "\n| %s | Meaning |\n|---|---|\n", title)
	for _, c := range constants {
		if c.comment == "" {
			t.Errorf("%s needs a comment, which the manual shows", c.name)
		}
		fmt.Fprintf(page, "| `%s` | %s |\n", c.value, rewordComment(c.name, c.comment))
	}
}

func (x *sourceIndex) listFileConstants(name string) []constant {
	return listConstants(x.parseFile(filepath.Join(repository, name)))
}

func TestSourceReasonReferenceIsCurrent(t *testing.T) {
	x := newSourceIndex(t)
	page := bytes.NewBufferString(`<!-- Generated from the comments in apply/gitsync by 'make docs'. Do not edit. -->
# Source reasons

` + "```sh\nwrit sync status shop -o json | jq -r '.status.conditions[] | select(.type == \"Ready\") | .reason'\n```" + `

A [Source](gitops.md) reports its state in conditions. When a stage fails, the condition of that stage and the condition ` + "`Ready`" + ` have the same reason. The message has the details, and may change between versions.

The conditions describe the last sync that has reported its result. After ` + "`writ sync now --no-wait`" + `, they are current once ` + "`status.syncHandled`" + ` equals the annotation ` + "`" + api.AnnotationSync + "`" + `.

## Conditions
`)
	conditions := slices.DeleteFunc(x.listFileConstants("cluster/api/source.go"), func(c constant) bool { return c.name != "Source"+c.value })
	writeConstants(t, page, "Condition", conditions)

	page.WriteString("\n## Reasons\n")
	writeConstants(t, page, "Reason", x.listFileConstants("apply/gitsync/reason.go"))

	page.WriteString("\n## Reasons of Git\n\nThese reasons belong to the condition `Fetched`. The applied commit stays as it is.\n")
	gitReasons := slices.DeleteFunc(listConstants(x.parsePackage("apply/git")...), func(c constant) bool { return c.typeName != "Reason" })
	writeConstants(t, page, "Reason", gitReasons)

	compareGenerated(t, "docs/source-reasons.md", page.Bytes())
}

func TestHealthCodeReferenceIsCurrent(t *testing.T) {
	x := newSourceIndex(t)
	page := bytes.NewBufferString(`<!-- Generated from cluster/health/catalog.go by 'make docs'. Do not edit. -->
# Health codes

` + "```sh\nwrit status -o json | jq -r '.problems[] | \"\\(.code) \\(.subject)\"'\n```" + `

Each problem that [` + "`writ status`" + `](cli.md#writ-status) reports has a code, a cause and a remedy. On Writ's cluster, a problem that lasts also raises an [alert](alerts.md) with its code as the name. Any other critical alert that fires is the problem ` + "`AlertFiring`" + `. The delays below hold for the default monitoring interval of 15 seconds.
`)

	var area health.Area
	for _, c := range health.ListChecks() {
		if c.Area != area {
			area = c.Area
			fmt.Fprintf(page, "\n## %s\n\n| Code | Alert | Meaning |\n|---|---|---|\n", strings.ToUpper(string(area[:1]))+string(area[1:]))
		}
		fmt.Fprintf(page, "| `%s` | %s, %s | %s |\n", c.Code, c.Severity, formatAlertDelay(c.Intervals*15), escapeMarkdown(c.Meaning))
	}

	page.WriteString("\n## Problems of the monitoring\n\nWrit's cluster raises these alerts about itself, besides the [default alerts](alerts.md#change-a-default-alert) and `RuleFailed`, which means that an alert's expression cannot be evaluated.\n")
	writeConstants(t, page, "Code", x.listFileConstants("cluster/internal/monitoring/problem.go"))

	page.WriteString("\n## Problems without an alert\n\nOnly `writ status` reports these problems.\n")
	writeConstants(t, page, "Code", x.listFileConstants(internalDir+"view/status/code.go"))

	compareGenerated(t, "docs/health-codes.md", page.Bytes())
}

func formatAlertDelay(seconds int) string {
	switch {
	case seconds == 0:
		return "at once"
	case seconds < 120:
		return fmt.Sprintf("after %d s", seconds)
	}
	return fmt.Sprintf("after %d min", seconds/60)
}

// TestManualListsHealthCodes finds a code that is written where it is reported, and has no constant.
func TestManualListsHealthCodes(t *testing.T) {
	page := readManual(t)[filepath.Join(repository, "docs/health-codes.md")]
	literal := regexp.MustCompile(`(?:[aA]ddProblem|\.report)\((?:health\.\w+, )?"(\w+)"`)

	for _, dir := range []string{"cluster/health", "cluster/internal/monitoring", internalDir + "view/status"} {
		for _, m := range literal.FindAllStringSubmatch(readPackageText(t, dir), -1) {
			if !strings.Contains(page, "`"+m[1]+"`") {
				t.Errorf("docs/health-codes.md lacks %s from %s", m[1], dir)
			}
		}
	}
}

func TestManualListsGeneratedObjects(t *testing.T) {
	page := readManual(t)[filepath.Join(repository, "docs/generated-objects.md")]

	prefixes := regexp.MustCompile(`"(writ-[a-z-]+)"`).FindAllStringSubmatch(readPackageText(t, "apply/internal/lower"), -1)
	if len(prefixes) == 0 {
		t.Error("found no names of generated objects")
	}
	for _, m := range prefixes {
		if !strings.Contains(page, "`"+m[1]) {
			t.Errorf("docs/generated-objects.md lacks %s", m[1])
		}
	}
}

// readPackageText joins the source files of a package, without its tests.
func readPackageText(t *testing.T, dir string) string {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(repository, dir, "*.go")) // the pattern is valid

	var text strings.Builder
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(name, "_test.go") {
			text.Write(data)
		}
	}
	return text.String()
}
