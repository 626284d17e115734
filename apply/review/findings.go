package review

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
)

// Finding is an error or a warning of writ check that the base does not have.
type Finding struct {
	// Severity is "error" or "warning".
	Severity string `json:"severity"`
	// Code identifies the rule.
	Code string `json:"code,omitempty"`
	// Pos is the position of the finding, if it has one.
	Pos diag.Position `json:"pos,omitzero"`
	// Object and Path name the affected document and its field.
	Object string `json:"object,omitempty"`
	Path   string `json:"path,omitempty"`
	// Message is empty if it might quote a secret.
	Message string `json:"message,omitempty"`
	// Environments lists where the finding is new, if the project has any.
	Environments []string `json:"environments,omitempty"`
	// IsLimit marks a warning about something that Writ cannot check. It fails no check.
	IsLimit bool `json:"isLimit,omitempty"`
}

// formatFindings returns the limits or the other findings. Documents that share a source line
// share one line of the review.
func (r *Review) formatFindings(limits bool) (lines []string) {
	type place struct {
		pos                 diag.Position
		code, path, message string
	}

	var places []place
	findings := map[place][]Finding{}
	for _, f := range r.Findings {
		at := place{f.Pos, f.Code, f.Path, f.Message}
		if f.IsLimit != limits {
			continue
		}
		if findings[at] == nil {
			places = append(places, at)
		}
		findings[at] = append(findings[at], f)
	}

	for _, at := range places {
		line := findings[at][0].format()
		if others := len(findings[at]) - 1; others > 0 {
			line += fmt.Sprintf(" (and in %d more)", others)
		}
		lines = append(lines, line)
	}
	return lines
}

func (f Finding) format() string {
	line := "! " + cmp.Or(f.Code, f.Severity)
	if f.Pos.File != "" {
		line += " at " + f.Pos.String()
	}

	details := slices.DeleteFunc([]string{f.Object, f.Path, cmp.Or(f.Message, "writ check has the message")}, func(text string) bool { return text == "" })
	line += "; " + strings.Join(details, ": ")
	if len(f.Environments) > 0 {
		line += ", in " + strings.Join(f.Environments, ", ")
	}
	return line
}

// hasFinding reports whether the new findings already name a failure.
func (r *Review) hasFinding(failure Failure) bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool {
		return f.Code == failure.Code && f.Pos.Line == failure.Pos.Line && strings.HasSuffix(failure.Pos.File, f.Pos.File)
	})
}

func (r *Review) formatUnresolved() (lines []string) {
	for _, x := range r.Unresolved {
		lines = append(lines, "! "+x.name()+" "+x.Text)
	}
	return lines
}
