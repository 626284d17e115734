package review

import (
	"fmt"
	"io"
	"strings"

	"github.com/writ-dev/writ/internal/visible"
)

// maxTerminalLine keeps binary data from flooding a terminal.
const maxTerminalLine = 10_000

// Text writes the review to w as plain text for a terminal. If colour is true, the
// output has ANSI colour codes.
func (r *Review) Text(w io.Writer, colour bool) error {
	var out strings.Builder
	paint := func(line string) string {
		code := ""
		switch {
		case strings.HasPrefix(line, "+"):
			code = "\x1b[32m"
		case strings.HasPrefix(line, "-"):
			code = "\x1b[31m"
		}
		if !colour || code == "" {
			return line
		}
		return code + line + "\x1b[0m"
	}
	printSections := func(sections []section) {
		for _, s := range sections {
			out.WriteString(strings.ToLower(s.Title[:1]) + s.Title[1:] + ":\n")
			for _, line := range s.Lines {
				out.WriteString("  " + paint(visible.Escape(line)) + "\n")
			}
		}
	}

	fmt.Fprintf(&out, "%s..%s: %s\n", visible.Escape(r.Base), visible.Escape(r.Head), r.Summary())
	environments, omitted := r.selectEnvironments()
	for _, e := range environments {
		if e.Name != "" {
			fmt.Fprintf(&out, "  %s: %d added, %d changed, %d removed%s\n", visible.Escape(e.Name), e.Added, e.Changed, e.Removed, e.where())
		}
	}
	if omitted > 0 {
		fmt.Fprintf(&out, "  %d without differences\n", omitted)
	}
	printSections(r.listSections())

	for _, g := range r.arrangeGroups() {
		if g.Heading != "" {
			out.WriteString("\n== " + visible.Escape(g.Heading) + "\n")
		}
		out.WriteString("\n" + visible.Escape(g.title()))
		if len(g.Objects) > 1 {
			out.WriteString(": " + visible.Escape(g.names(5)))
		}
		if pos := g.Objects[0].Pos; pos.IsValid() {
			out.WriteString("  (" + visible.Escape(pos.String()) + ")")
		}
		out.WriteString("\n")
		for _, line := range g.lines() {
			line = visible.Truncate(line, maxTerminalLine)
			out.WriteString("  " + paint(visible.Escape(line)) + "\n")
		}
	}

	if notes := r.listFootnotes(); len(notes) > 0 {
		out.WriteString("\n")
		printSections(notes)
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// maxUnchanged is the number of environments without differences that are still named.
const maxUnchanged = 3

// selectEnvironments returns those with differences first, and the others if they are few.
func (r *Review) selectEnvironments() (shown []Environment, omitted int) {
	var unchanged []Environment
	for _, e := range r.Environments {
		if e.Added+e.Changed+e.Removed > 0 {
			shown = append(shown, e)
		} else {
			unchanged = append(unchanged, e)
		}
	}

	if len(unchanged) > maxUnchanged {
		return shown, len(unchanged)
	}
	return append(shown, unchanged...), 0
}

func (e Environment) where() string {
	if e.Only == "" {
		return ""
	}
	return " (only in " + e.Only + ")"
}

// accessLines puts access to any public host first.
func (r *Review) accessLines() []string {
	var public []string
	out := r.formatRisks("+ ", OpenedAccess)
	line := func(mark string, a Access, text string) string {
		environment := ""
		if a.Environment != "" {
			environment = a.Environment + ": "
		}
		if a.OnlyKubernetes {
			environment += "on Kubernetes, "
		}
		return mark + " " + environment + text
	}
	for _, a := range r.Opened {
		mark := "+"
		if a.Blocked != "" {
			mark = "!"
		}
		if a.IsAnyPublicHost() {
			public = append(public, line(mark, a, a.DescribeOpened()))
		} else {
			out = append(out, line(mark, a, a.DescribeOpened()))
		}
	}
	out = append(public, out...)
	for _, a := range r.Closed {
		out = append(out, line("-", a, a.FormatConsumer()+" may no longer reach "+a.FormatTarget()))
	}
	for _, e := range r.Environments {
		if e.CompileError != "" {
			out = append(out, "! "+strings.TrimPrefix(e.Name+": ", ": ")+"this list is incomplete, because the head cannot be compiled for Kubernetes ("+e.CompileError+"); see writ check")
		}
		if e.GeneratedPolicies != "" {
			out = append(out, "  "+strings.TrimPrefix(e.Name+": ", ": ")+e.GeneratedPolicies)
		}
	}
	return out
}
