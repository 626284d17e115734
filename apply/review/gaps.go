package review

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
)

// Titles of the sections that a comment may shorten.
const (
	titleNotReviewed = "Not reviewed"
	titleErrors      = "Errors"
	titleFindings    = "New findings"
	titleLimits      = "Not checked"
	titleImages      = "Images"
	titleUnresolved  = "References that must exist in the cluster"
	titleInherited   = "Errors that the base has too"
)

// File is a changed file whose effect a review does not show.
type File struct {
	// Path is the file's name, with slashes.
	Path string `json:"path"`
	// Reason says why its effect is unknown.
	Reason string `json:"reason"`
}

// Failure is an error in a part of the head, or a download that the base lacks. It has no
// message, which might quote a secret.
type Failure struct {
	// Pos is the position of the error, if it has one.
	Pos diag.Position `json:"pos,omitzero"`
	// Code is that of the error.
	Code string `json:"code,omitempty"`
	// Inherited reports whether the base has the same error.
	Inherited bool `json:"inherited,omitempty"`
	// InBase reports whether the error is about a download that only the base lacks.
	InBase bool `json:"inBase,omitempty"`
}

// Field identifies a field of a document.
type Field struct {
	// Object identifies the document.
	Object
	// Path is the field, such as ".data.password".
	Path string `json:"path"`
}

// hasGaps reports whether the head may differ in ways that the review does not show.
func (r *Review) hasGaps() bool {
	return len(r.NotReviewed) > 0 || slices.ContainsFunc(r.Failures, func(f Failure) bool { return !f.Inherited })
}

// summarizeGaps returns the end of the summary.
func (r *Review) summarizeGaps() (text string) {
	if n := len(r.NotReviewed); n == 1 {
		text = "; 1 file not reviewed"
	} else if n > 1 {
		text = fmt.Sprintf("; %d files not reviewed", n)
	}

	if slices.ContainsFunc(r.Failures, func(f Failure) bool { return f.InBase }) {
		text += "; the base lacks downloads"
	}
	if slices.ContainsFunc(r.Failures, func(f Failure) bool { return !f.Inherited && !f.InBase }) {
		text += "; the head has errors"
	}
	return text
}

func formatFiles(files []File) (lines []string) {
	for _, f := range files {
		lines = append(lines, "! "+f.Path+": "+f.Reason)
	}
	return lines
}

func (r *Review) formatFailures(inherited bool) (lines []string) {
	for _, f := range r.Failures {
		if f.Inherited != inherited || r.hasFinding(f) {
			continue
		}

		line := "! " + cmp.Or(f.Code, "error")
		if f.Pos.File != "" {
			line += " at " + f.Pos.String()
		}
		lines = append(lines, line)
	}
	return lines
}

func (r *Review) formatVarying() (lines []string) {
	for _, f := range r.Varying {
		lines = append(lines, "! "+f.name()+" "+f.Path)
	}
	return lines
}

func (r *Review) formatChangedImages() (lines []string) {
	for _, name := range r.ChangedImages {
		lines = append(lines, "~ "+name)
	}
	return lines
}

func (r *Review) formatOtherFiles() []string {
	if len(r.OtherFiles) == 0 {
		return nil
	}
	return []string{"~ " + phrase.JoinFirst(r.OtherFiles, 5)}
}

// listFootnotes returns the non-empty sections that follow the differences.
func (r *Review) listFootnotes() []section {
	return dropEmpty([]section{
		{"Images with changed sources, which may replace their pods and run hooks", r.formatChangedImages()},
		{"Not compared, because the chart renders them differently each time", r.formatVarying()},
		{"Ignored by writ.yaml", formatFiles(r.Ignored)},
		{"Other changed files, which no program reads", r.formatOtherFiles()},
		{titleInherited, r.formatFailures(true)},
	})
}
