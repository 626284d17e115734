package review

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/internal/visible"
)

// MaxComment is a limit for [Review.Markdown] that fits a GitHub comment. GitHub allows
// 65,536 characters; the remainder is left for a signature.
const MaxComment = 60_000

// Markdown formats the review for a pull request comment, in at most limit Unicode code
// points. A limit of zero or less means no limit. If the review is truncated, the text
// says how much is omitted, and whole is false.
func (r *Review) Markdown(limit int) (text string, whole bool) {
	text = r.formatMarkdown(0)
	if limit <= 0 || utf8.RuneCountInString(text) <= limit {
		return text, true
	}
	return r.formatMarkdown(limit), false
}

func (r *Review) formatMarkdown(limit int) string {
	m := &markdown{limit: limit}
	m.add(fmt.Sprintf("### writ: %s\n\n%s → %s\n\n", r.Summary(), code(r.Base), code(r.Head)))
	groups, shown := r.arrangeGroups(), 0
	sections := r.listSections()
	footnotes := r.listFootnotes()
	if limit > 0 {
		shortenGaps(sections)
		shortenGaps(footnotes)
	}
	if m.addSections(sections) {
		m.add(r.drawAccess(m.left() / 4))
		if table := r.formatEnvironments(); len(table) <= m.left()/4 {
			m.add(table)
		} else {
			m.add("The table of environments is in the attachment.\n\n")
		}
		for shown < len(groups) && m.group(groups[shown], len(groups)-shown) {
			shown++
		}
	} else {
		m.force("**The lists of deletions, replacements, rights and access are incomplete.**\n")
	}
	if shown < len(groups) {
		m.force(fmt.Sprintf("\n%d of %d differences are not shown here; they are in the attachment.\n", len(groups)-shown, len(groups)))
	}
	if !m.addSections(footnotes) {
		m.force("\nMore notes are in the attachment.\n")
	}
	return m.text.String()
}

// shortenGaps keeps a long list of files or errors from pushing out the differences.
func shortenGaps(sections []section) {
	const most = 50
	titles := []string{titleNotReviewed, titleErrors, titleFindings, titleLimits, titleImages, titleUnresolved, titleInherited}
	for i, s := range sections {
		if slices.Contains(titles, s.Title) && len(s.Lines) > most {
			sections[i].Lines = append(s.Lines[:most], fmt.Sprintf("! and %d more in the attachment", len(s.Lines)-most))
		}
	}
}

func (r *Review) formatEnvironments() string {
	if !slices.ContainsFunc(r.Environments, func(e Environment) bool { return e.Name != "" }) {
		return ""
	}

	var out strings.Builder
	out.WriteString("| environment | documents | added | changed | removed |\n|---|--:|--:|--:|--:|\n")
	environments, omitted := r.selectEnvironments()
	for _, e := range environments {
		fmt.Fprintf(&out, "| %s%s | %d | %d | %d | %d |\n", code(e.Name), e.where(), e.Documents, e.Added, e.Changed, e.Removed)
	}
	if omitted > 0 {
		fmt.Fprintf(&out, "| %d without differences | | 0 | 0 | 0 |\n", omitted)
	}
	return out.String() + "\n"
}

// addSections reports whether all sections fit. Short ones get their space
// first, so that a long list of deletions cannot push out one new right.
func (m *markdown) addSections(sections []section) bool {
	texts := map[string]string{}
	room, complete := m.left(), true
	bySize := slices.SortedStableFunc(slices.Values(sections), func(a, b section) int {
		return len(strings.Join(a.Lines, "")) - len(strings.Join(b.Lines, ""))
	})
	for i, s := range bySize {
		head := "#### " + s.Title + "\n\n"
		var lines []string
		for _, line := range s.Lines { // code blocks do not wrap, so each clause gets a line
			clauses := strings.Split(line, "; ")
			lines = append(lines, clauses[0])
			for _, clause := range clauses[1:] {
				lines = append(lines, line[:1]+"     "+clause)
			}
		}
		block, all := m.formatBlock(lines, room/(len(bySize)-i)-len(head)-1)
		texts[s.Title], complete = head+block+"\n", complete && all
		room -= utf8.RuneCountInString(texts[s.Title])
	}
	for _, s := range sections {
		complete = m.add(texts[s.Title]) && complete
	}
	return complete
}

// reserve are the characters kept for saying what is missing.
const reserve = 300

// markdown is a text with a limit in characters.
type markdown struct {
	text  strings.Builder
	limit int
	used  int
}

// left is how many characters may still be written.
func (m *markdown) left() int {
	if m.limit <= 0 {
		return 1 << 40
	}
	return m.limit - reserve - m.used
}

// add writes s if there is room, all of it or nothing.
func (m *markdown) add(s string) bool {
	n := utf8.RuneCountInString(s)
	if n > m.left() {
		return false
	}
	m.force(s)
	return true
}

func (m *markdown) force(s string) {
	m.used += utf8.RuneCountInString(s)
	m.text.WriteString(s)
}

// group writes the first of the remaining groups; false when there is no room for any of it.
func (m *markdown) group(g shownGroup, remaining int) bool {
	open := ""
	if len(g.Objects) == 1 || len(g.Changes) > 0 && len(g.Changes) <= 10 {
		open = " open"
	}
	head := fmt.Sprintf("<details%s><summary>%s</summary>\n\n", open, html(g.title()))
	foot := "\n</details>\n\n"
	if g.Risky {
		head, foot = "<p><b>"+html(g.title())+"</b></p>\n\n", "\n"
	}
	if g.Heading != "" {
		head = "#### " + code(g.Heading) + "\n\n" + head
	}
	if len(g.Objects) > 1 {
		head += code(g.names(20)) + "\n\n"
	} else if pos := g.Objects[0].Pos; pos.IsValid() {
		head += code(pos.String()) + "\n\n"
	}
	room := m.left() - utf8.RuneCountInString(head) - len(foot)
	const minRoom = 400
	if room < minRoom {
		return false
	}
	// One large document must leave space for the groups after it, unless it
	// is risky. The text of a deleted object adds little to its line at the top.
	if !g.Risky || g.Action == Removed {
		room = max(minRoom, room/min(remaining, 4))
	}
	block, _ := m.formatBlock(g.lines(), room)
	return m.add(head + block + foot)
}

// formatBlock returns lines as a diff code block of at most room characters, and
// whether it has all of them.
func (m *markdown) formatBlock(lines []string, room int) (string, bool) {
	fence := "```"
	for _, line := range lines {
		for strings.Contains(line, fence) {
			fence += "`"
		}
	}
	var out strings.Builder
	out.WriteString(fence + "diff\n")
	room -= 2*len(fence) + 50
	for i, line := range lines {
		if line = visible.Escape(line); m.limit > 0 {
			line = visible.Truncate(line, display.MaxLine)
		}
		if room -= utf8.RuneCountInString(line) + 1; room < 0 {
			return fmt.Sprintf("%s… %d more lines in the attachment\n%s\n", &out, len(lines)-i, fence), false
		}
		out.WriteString(line + "\n")
	}
	return out.String() + fence + "\n", true
}

// code is text that Markdown leaves alone.
func code(s string) string {
	s = visible.Escape(strings.ReplaceAll(s, "|", "¦"))
	ticks := "`"
	for strings.Contains(s, ticks) {
		ticks += "`"
	}
	if len(ticks) > 1 {
		s = " " + s + " "
	}
	if s == "" {
		return ""
	}
	return ticks + s + ticks
}

func html(s string) string {
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "@", "&#64;", "`", "&#96;").Replace(visible.Escape(s))
}
