package undeclared

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/render"
)

// Report is all that the recorded connections need in order to work under enforcement.
type Report struct {
	Dependencies []Suggestion
	Offers       []Offer
	Callers      []Caller
	Descriptions []Description
	// Skipped are the attempts that need something else. Their Fix says what.
	Skipped []Attempt
	// Notes say what was left out, or could not be known.
	Notes []string
	// Coverage is empty for Writ's cluster, whose nodes record every attempt.
	Coverage []access.Coverage

	// isPartial says that the connections of some workloads were left out.
	isPartial bool
}

// SuggestFromEvents returns the Report of a namespace of Writ's cluster, or of all if it is
// empty. With a project, it covers only what that lacks. p may be nil.
func SuggestFromEvents(ctx context.Context, c api.Client, namespace string, p *Project) (*Report, error) {
	list, skipped, err := Suggest(ctx, c, namespace)
	r := &Report{Dependencies: list, Skipped: skipped}
	if err != nil || p == nil {
		return r, err
	}

	var foreign []string
	isForeign := func(a Attempt) bool {
		if p.has(a.FindConsumer()) {
			return false
		}
		foreign = addSorted(foreign, a.Namespace+"/"+a.Consumer)
		return true
	}
	r.Skipped = slices.DeleteFunc(r.Skipped, isForeign)
	r.Dependencies = slices.DeleteFunc(r.Dependencies, func(s Suggestion) bool {
		return isForeign(s.Attempt) || p.declares(s.FindConsumer(), s.target, access.Find[corev1.Service](p.state, s.target.findService()))
	})
	r.noteForeign(foreign, "not in the project")

	p.completeReport(r)
	return r, nil
}

func (r *Report) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(r.Notes, text) {
		r.Notes = append(r.Notes, text)
	}
}

func (r *Report) noteForeign(workloads []string, reason string) {
	if len(workloads) > 0 {
		r.isPartial = true
		r.note("no Dependencies are suggested for workloads that are %s: %s", reason, phrase.JoinFirst(workloads, 5))
	}
}

func (r *Report) skip(a Attempt, format string, args ...any) {
	a.Fix = fmt.Sprintf(format, args...)
	r.Skipped = append(r.Skipped, a)
}

// Entry is a suggestion in the JSON output.
type Entry struct {
	Attempt
	// Kind is "Offer", "Caller" or "Service", and empty for a Dependency.
	Kind string `json:"kind,omitempty"`
}

// ListEntries returns all suggestions. The result is not nil.
func (r *Report) ListEntries() []Entry {
	entries := []Entry{}
	for _, s := range r.Dependencies {
		entries = append(entries, Entry{Attempt: s.Attempt})
	}
	for _, o := range r.Offers {
		entries = append(entries, Entry{o.Attempt, "Offer"})
	}
	for _, c := range r.Callers {
		entries = append(entries, Entry{c.Attempt, "Caller"})
	}
	for _, d := range r.Descriptions {
		entries = append(entries, Entry{d.Attempt, "Service"})
	}
	return entries
}

// PrintNotes prints what is not a declaration, on standard error.
func (r *Report) PrintNotes(ui *terminal.Printer) {
	printCoverage(ui, r.Coverage)
	for _, note := range r.Notes {
		ui.Step("note", "%s", note)
	}
	for _, s := range r.Skipped {
		consumer := s.Consumer
		if s.isForeign {
			consumer = s.Namespace + "/" + consumer
		}
		ui.Step("skipped", "%s → %s: %s", consumer, s.Target, s.Fix)
	}
}

func printCoverage(ui *terminal.Printer, coverage []access.Coverage) {
	for _, c := range coverage {
		ui.Step("coverage", "%s", c.Describe(time.Now()))
	}
}

// DescribeEmpty returns what to say of a report without suggestions.
func (r *Report) DescribeEmpty() string {
	if r.isPartial {
		return "no undeclared connection was recorded, apart from the workloads that are left out"
	}
	return "no undeclared connection was recorded"
}

// Print prints the report as JSON, or in a Language. An empty output means each workload's own.
func (r *Report) Print(ui *terminal.Printer, output string) error {
	r.PrintNotes(ui)
	entries := r.ListEntries()
	if output == "json" {
		return ui.Encode(output, entries)
	}

	if len(entries)+len(r.Skipped) == 0 {
		fmt.Fprintln(ui.Err, r.DescribeEmpty())
	}
	_, err := fmt.Fprint(ui.Out, Format(r.Dependencies, Language(output))+r.formatAdmissions(Language(output)))
	return err
}

// formatAdmissions returns new Offers as documents, if the output is YAML. The rest belongs
// in other files, so it is a comment.
func (r *Report) formatAdmissions(language Language) string {
	isLibrary := func(s Suggestion) bool { return s.detectLanguage() != YAML }
	isYAML := language == YAML || language == "" && !slices.ContainsFunc(r.Dependencies, isLibrary)

	var b strings.Builder
	var comments []string
	for _, o := range r.Offers {
		if isYAML && !o.Exists && !o.isElsewhere {
			b.WriteString(declare.Offer{Service: o.Service, Backend: o.Backend, Visibility: o.Visibility}.FormatDocument())
		} else {
			comments = append(comments, "For "+o.Namespace+"/"+o.Consumer+", "+o.Fix)
		}
	}

	if len(r.Callers)+len(r.Descriptions) > 0 {
		comments = append(comments, "Add to "+render.ProjectFile+":", "kubernetes:")
	}
	if len(r.Callers) > 0 {
		comments = append(comments, "  callers:")
	}
	for _, c := range r.Callers {
		line := "    " + declare.QuoteYAML(c.Name) + ": " + c.FormatValue()
		if c.Exists {
			line += "  # merge it with the existing entry"
		}
		comments = append(comments, line)
	}
	if len(r.Descriptions) > 0 {
		comments = append(comments, "  services:")
	}
	for _, d := range r.Descriptions {
		comments = append(comments, "    "+d.Service+": "+d.Value)
	}

	marker := "// "
	if isYAML {
		marker = "# "
	}
	if len(comments) > 0 && b.Len()+len(r.Dependencies) > 0 {
		b.WriteString("\n")
	}
	for _, line := range comments {
		b.WriteString(marker + line + "\n")
	}
	return b.String()
}
