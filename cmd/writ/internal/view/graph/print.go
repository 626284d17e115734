package graph

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/diagram"
)

// Formats are the output formats.
var Formats = []string{"text", "json", "yaml", "dot", "mermaid", "html"}

// Print writes the graph in one of Formats. Notes that the format has no place for become warnings.
func (g *Graph) Print(ui *terminal.Printer, format string) error {
	var text string
	switch format {
	case "json", "yaml":
		return ui.Encode(format, g)
	case "html":
		return g.writeHTML(ui.Out)
	case "dot":
		text = g.buildDiagram().DOT()
	case "mermaid":
		text = g.buildDiagram().Mermaid()
	default:
		var b strings.Builder
		for _, line := range g.formatText() {
			fmt.Fprintln(&b, terminal.Sanitize(line))
		}
		text = b.String()
	}
	for _, note := range g.Notes {
		ui.Warnf("%s", terminal.Sanitize(note))
	}
	_, err := io.WriteString(ui.Out, text)
	return err
}

// formatLabel returns "service:port", or what is known of it.
func (e Edge) formatLabel() string {
	_, service, _ := strings.Cut(e.Service, "/")
	label := strings.Trim(service+":"+e.Port.String(), ":")
	if e.Undeclared {
		return cmp.Or(label, "lookup")
	}
	return cmp.Or(label, "all ports")
}

// FormatCaption adds to the label whatever needs attention.
func (e Edge) FormatCaption() string {
	switch label := e.formatLabel(); {
	case e.Attempts > 0 && e.Observed && e.Verdict == Unknown:
		return fmt.Sprintf("%s, unanswered ×%d", label, e.Attempts)
	case e.Attempts > 0:
		return fmt.Sprintf("%s, denied ×%d", label, e.Attempts)
	case (e.NetworkPolicy != "" || e.Undeclared) && e.AdmittedBy == "" && e.Verdict == Allowed:
		return label + ", undeclared"
	case e.Verdict != Allowed:
		return label + ", " + string(e.Verdict)
	case e.Phase != "" && e.Phase != access.Ready:
		return label + ", " + strings.ToLower(e.Phase)
	default:
		return label
	}
}

func (a *Answer) formatText() []string {
	if a == nil {
		return nil
	}
	lines := []string{fmt.Sprintf("%s: %s → %s", a.Verdict, a.From, a.To)}
	for _, reason := range a.Reasons {
		lines = append(lines, "  "+reason)
	}
	return lines
}

func (g *Graph) formatText() (lines []string) {
	if g.Answer != nil {
		return g.Answer.formatText()
	}
	if len(g.Nodes) == 0 {
		return []string{"no workloads"}
	}
	outgoing := map[string][]Edge{}
	for _, e := range g.Edges {
		outgoing[e.From] = append(outgoing[e.From], e)
	}
	for _, n := range g.Nodes {
		if !IsWorkload(n.Kind) && len(outgoing[n.ID]) == 0 && len(g.Edges) > 0 {
			continue
		}
		title := n.ID
		if details := strings.Trim(n.Class+", "+cmp.Or(n.Health.Message, n.Health.Reason), ", "); details != "" {
			title += " (" + details + ")"
		}
		lines = append(lines, title)
		for _, e := range outgoing[n.ID] {
			lines = append(lines, fmt.Sprintf("  → %s (%s)", e.To, e.FormatCaption()))
			if e.FormatCaption() != e.formatLabel() {
				lines = append(lines, "      "+e.Reason)
			}
		}
	}
	return lines
}

func (g *Graph) buildDiagram() *diagram.Diagram {
	d := new(diagram.Diagram)
	for _, n := range g.Nodes {
		d.AddNode(n.ID)
	}
	styles := map[Verdict]diagram.Style{Denied: diagram.Blocked, Unknown: diagram.Uncertain}
	for _, e := range g.Edges {
		d.AddArrow(e.From, e.To, e.FormatCaption(), styles[e.Verdict])
	}
	if a := g.Answer; a != nil {
		d.AddNode(a.formatText()[0])
	}
	return d
}
