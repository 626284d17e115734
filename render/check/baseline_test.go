package check_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/check"
)

// newRevision takes lines of the form "FILE OBJECT [SEVERITY PATH]". Each is a document, which
// may have a finding.
func newRevision(lines ...string) (*check.Report, check.Revision) {
	report := &check.Report{}
	var files []string
	for i, line := range lines {
		words := strings.Fields(line)
		pos := diag.Position{File: words[0], Line: i + 1}
		object := "ConfigMap shop/" + words[1]
		files = append(files, pos.File)

		report.Documents = append(report.Documents, check.Document{Object: object, Pos: pos, Checked: true})
		if len(words) > 2 {
			d := diag.Diagnostic{Code: "Rule", Pos: pos, Object: object, Path: words[3], Message: "differs from " + pos.String()}
			report.Findings = append(report.Findings, check.Finding{Diagnostic: d, Severity: check.Severity(words[2])})
		}
	}

	return report, check.Revision{
		NameFile: func(file string) string { return file },
		HasFile:  func(name string) bool { return slices.Contains(files, name) },
		Deploys:  func(string) bool { return true },
	}
}

func TestSubtract(t *testing.T) {
	tests := map[string]struct {
		old, next []string
		wantNew   int
	}{
		"line and index move": {[]string{"a.yaml a error .x[0]"}, []string{"a.yaml b", "a.yaml a error .x[3]"}, 0},
		"file is renamed":     {[]string{"a.yaml a error .x"}, []string{"b.yaml a error .x"}, 0},
		"object moves":        {[]string{"a.yaml a error .x", "a.yaml b", "c.yaml c"}, []string{"a.yaml b", "c.yaml a error .x"}, 0},
		"object is renamed":   {[]string{"a.yaml a error .x"}, []string{"a.yaml b error .x"}, 0},
		"hash changes":        {[]string{"a.yaml a-5h2k7g9m4t error .x"}, []string{"a.yaml a-b6c8d2f4gh error .x"}, 0},
		"error is softened":   {[]string{"a.yaml a error .x"}, []string{"a.yaml a warning .x"}, 0},

		"warning is hardened": {[]string{"a.yaml a warning .x"}, []string{"a.yaml a error .x"}, 1},
		"another field":       {[]string{"a.yaml a error .x"}, []string{"a.yaml a error .y"}, 1},
		"second item":         {[]string{"a.yaml a error .x[0]"}, []string{"a.yaml a error .x[0]", "a.yaml a error .x[1]"}, 1},
		"copied file":         {[]string{"a.yaml a error .x"}, []string{"a.yaml a error .x", "b.yaml a error .x"}, 1},
		"another cluster":     {[]string{"dev.yaml a error .x", "prod.yaml a"}, []string{"dev.yaml a", "prod.yaml a error .x"}, 1},
		"another object":      {[]string{"a.yaml a error .x", "a.yaml b"}, []string{"a.yaml a", "a.yaml b error .x"}, 1},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			base, old := newRevision(test.old...)
			report, next := newRevision(test.next...)
			report.Subtract(check.Baseline{Name: "main", Report: base, Old: old, New: next})

			if len(report.Findings) != test.wantNew || report.Failed(false) != (test.wantNew > 0) {
				t.Errorf("got the new findings %v, want %d", report.Findings, test.wantNew)
			}
		})
	}
}
