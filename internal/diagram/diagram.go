// Package diagram writes directed graphs as Mermaid and DOT. Labels may be
// untrusted: they never become syntax, markup or identifiers.
package diagram

import (
	"fmt"
	"strings"

	"github.com/writ-dev/writ/internal/visible"
)

// maxLabel is the number of characters at which a label is truncated.
const maxLabel = 200

// Style is how an arrow is drawn.
type Style int

// The styles.
const (
	Plain     Style = iota
	Added           // thick and green
	Blocked         // dashed and red
	Uncertain       // dashed and amber
)

var styles = [...]struct{ mermaid, dot, color string }{
	Plain:     {"-->", "solid", "#6e7781"},
	Added:     {"==>", "bold", "#1a7f37"},
	Blocked:   {"-.->", "dashed", "#cf222e"},
	Uncertain: {"-.->", "dashed", "#bf8700"},
}

// Diagram is a graph whose nodes are identified by their labels. The zero value is empty.
type Diagram struct {
	nodes  []string
	index  map[string]int
	arrows []arrow
}

type arrow struct {
	from, to int
	label    string
	style    Style
}

// AddNode adds a node unless it exists.
func (d *Diagram) AddNode(label string) {
	if d.index == nil {
		d.index = map[string]int{}
	}
	if _, ok := d.index[label]; !ok {
		d.index[label], d.nodes = len(d.nodes), append(d.nodes, label)
	}
}

// AddArrow adds an arrow and its nodes.
func (d *Diagram) AddArrow(from, to, label string, style Style) {
	d.AddNode(from)
	d.AddNode(to)
	d.arrows = append(d.arrows, arrow{d.index[from], d.index[to], label, style})
}

// Mermaid returns a flowchart. It contains no backticks, so it fits any code fence.
func (d *Diagram) Mermaid() string {
	var b strings.Builder
	b.WriteString("flowchart LR\n")
	for i, label := range d.nodes {
		fmt.Fprintf(&b, "  n%d[%s]\n", i, quoteMermaid(label))
	}
	for i, a := range d.arrows {
		fmt.Fprintf(&b, "  n%d %s|%s| n%d\n", a.from, styles[a.style].mermaid, quoteMermaid(a.label), a.to)
		if a.style != Plain {
			fmt.Fprintf(&b, "  linkStyle %d stroke:%s\n", i, styles[a.style].color)
		}
	}
	return b.String()
}

// DOT returns a Graphviz digraph.
func (d *Diagram) DOT() string {
	var b strings.Builder
	b.WriteString("digraph {\n  rankdir=LR\n  node [shape=box, style=rounded]\n")
	for i, label := range d.nodes {
		fmt.Fprintf(&b, "  n%d [label=%s]\n", i, quoteDOT(label))
	}
	for _, a := range d.arrows {
		fmt.Fprintf(&b, "  n%d -> n%d [label=%s, style=%s, color=%q]\n", a.from, a.to, quoteDOT(a.label), styles[a.style].dot, styles[a.style].color)
	}
	return b.String() + "}\n"
}

func cleanLabel(s string) string { return visible.Truncate(visible.Escape(s), maxLabel) }

func quoteDOT(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "&", "&amp;").Replace(cleanLabel(s)) + `"`
}

// quoteMermaid writes most punctuation as entities. Even inside quotes, Mermaid
// interprets HTML, Markdown, directives, icons ("fa:fa-x") and links ("www.x").
func quoteMermaid(s string) string {
	if s == "" {
		return `" "`
	}
	var b strings.Builder
	for i, r := range cleanLabel(s) {
		if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || i > 0 && strings.ContainsRune(" /,-", r) {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, "#%d;", r)
		}
	}
	// The lexer finds "direction TB" anywhere in a line.
	return `"` + strings.ReplaceAll(b.String(), "direction ", "direction#32;") + `"`
}
