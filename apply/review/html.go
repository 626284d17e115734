package review

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/visible"
)

//go:embed page.html
var pageText string

// HTML writes the review to w as a self-contained HTML page.
func (r *Review) HTML(w io.Writer) error {
	page, err := template.New("page").Funcs(template.FuncMap{
		"subject": func(g Group) string { return visible.Escape(g.subject()) },
		"text":    visible.Escape,
		"lines":   Group.lines,
		"class":   classifyLine,
		"name":    func(o Object) string { return visible.Escape(o.name()) },
		"open":    func(g Group) bool { return g.Action == Changed && len(g.Changes) <= 20 },
		"environments": func(g Group) string {
			var names []string
			for _, o := range g.Objects {
				names = append(names, o.Environment)
			}
			return strings.Join(names, "\n")
		},
	}).Parse(pageText)
	if err != nil {
		return err
	}

	environments, omitted := r.selectEnvironments()
	return page.Execute(w, map[string]any{
		"Review": r, "Sections": r.listSections(), "Groups": r.arrangeGroups(),
		"Environments": environments, "Omitted": omitted, "Footnotes": r.listFootnotes(),
		"Named": slices.ContainsFunc(r.Environments, func(e Environment) bool { return e.Name != "" }),
	})
}

// subject is what a group is about, in one line without its action.
func (g Group) subject() string {
	first := g.Objects[0]
	if len(g.Objects) == 1 {
		return first.name()
	}
	if !slices.ContainsFunc(g.Objects, func(o Object) bool { return o.Key.Name != first.Key.Name }) {
		return fmt.Sprintf("%s %s, the same in %d places", g.Kind, first.Key.Name, len(g.Objects))
	}
	return fmt.Sprintf("the same in %d objects of kind %s", len(g.Objects), g.Kind)
}

// classifyLine returns the CSS class for a line of a diff.
func classifyLine(line string) string {
	return map[byte]string{'+': "added", '-': "removed", '!': "changed", '@': "dim"}[line[0]]
}
