package tool

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

const hintUnstable = "set it in the chart's values, or name an existing Secret there; random, certificate and time functions are not reproducible"

// Renderings are the documents of two runs with the same inputs.
type Renderings [2][]lang.Value

// identity tells the documents of a chart apart.
type identity struct{ apiVersion, kind, namespace, name string }

func identifyDocument(d lang.Value) identity {
	return identity{d.Get("apiVersion").Text, d.Get("kind").Text, d.Get("metadata", "namespace").Text, getName(d)}
}

// matchDocuments returns the second run's version of each document of the first, or null,
// and the documents that only the second run has. A name that varies is matched with the
// most similar one from the same template.
func (r Renderings) matchDocuments() (matches, extra []lang.Value) {
	waiting := map[identity][]int{}
	for i, d := range r[0] {
		id := identifyDocument(d)
		waiting[id] = append(waiting[id], i)
	}

	matches = make([]lang.Value, len(r[0]))
	for _, d := range r[1] {
		if id := identifyDocument(d); len(waiting[id]) > 0 {
			matches[waiting[id][0]] = d
			waiting[id] = waiting[id][1:]
		} else {
			extra = append(extra, d)
		}
	}

	for i, d := range r[0] {
		if matches[i].Kind != lang.Null {
			continue
		}
		if at := findRenamed(d, extra); at >= 0 {
			matches[i] = extra[at]
			extra = slices.Delete(extra, at, at+1)
		}
	}
	return matches, extra
}

// findRenamed returns an index of candidates, or -1.
func findRenamed(d lang.Value, candidates []lang.Value) int {
	best, longest := -1, -1
	for i, other := range candidates {
		if other.Pos.File != d.Pos.File || other.Get("kind").Text != d.Get("kind").Text {
			continue
		}
		if n := len(findStem(getName(d), getName(other))); n > longest {
			best = i
			longest = n
		}
	}
	return best
}

// findStem returns the words that two names start with, including the last hyphen.
func findStem(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:strings.LastIndex(a[:n], "-")+1]
}

// Verify reports the fields in which the runs differ. It omits their values, which
// are typically passwords and keys.
func (r Renderings) Verify() error {
	var problems diag.List
	matches, extra := r.matchDocuments()
	for i, d := range r[0] {
		for _, field := range listDifferences("", d, matches[i]) {
			problems = append(problems, describeVariation(d, field, "the chart renders this differently each time"))
		}
	}
	for _, d := range extra {
		problems = append(problems, describeVariation(d, "", "the chart renders this only in some runs"))
	}
	return problems.Err()
}

func describeVariation(d lang.Value, field, message string) diag.Diagnostic {
	return diag.Diagnostic{Code: codeUnstable, Pos: d.Pos, Object: nameDocument(d), Path: field, Message: message, Hint: hintUnstable}
}

// maskDifferences returns the first rendering with unknown values where the second
// differs. The warnings are about the differences that are more than a generated value.
func (r Renderings) maskDifferences() (documents []lang.Value, warnings diag.List) {
	matches, extra := r.matchDocuments()
	for i, d := range r[0] {
		if matches[i].Kind == lang.Null {
			extra = append(extra, d)
			continue
		}

		if differs(d, matches[i]) {
			m := masker{document: d}
			m.maskDocument(matches[i])
			d = m.document
			warnings = append(warnings, m.warnings...)
		}
		documents = append(documents, d)
	}

	for _, d := range extra {
		warnings = append(warnings, describeVariation(d, "", "the chart renders this only in some runs"))
	}
	return append(documents, extra...), warnings
}

// masker makes one document independent of the run.
type masker struct {
	document lang.Value
	warnings diag.List
}

// maskDocument masks only the end of a name.
func (m *masker) maskDocument(other lang.Value) {
	d := &m.document
	name := d.Get("metadata", "name")
	m.maskValue("", d, other)

	if name.Text != getName(other) {
		name.Text = findStem(name.Text, getName(other)) + lang.Unknown
		*d = d.With("metadata", d.Get("metadata").With("name", name))
	}

	data := d.Get("data")
	for i, f := range data.Fields {
		if d.Get("kind").Text == "Secret" && f.Value.Text == lang.Unknown {
			data.Fields[i].Value.Text = base64.StdEncoding.EncodeToString([]byte(lang.Unknown))
		}
	}
}

func (m *masker) maskValue(at string, v *lang.Value, other lang.Value) {
	if !differs(*v, other) {
		return
	}

	hasSameKeys := slices.EqualFunc(v.Fields, other.Fields, func(a, b lang.Field) bool { return a.Name == b.Name })
	if !hasSameKeys || len(v.Items) != len(other.Items) {
		m.warnings = append(m.warnings, describeVariation(m.document, at, "the chart renders other entries here each time"))
	} else if isReordered(v.Items, other.Items) {
		m.warnOfOrder(at)
		slices.SortFunc(v.Items, compareItems)
		slices.SortFunc(other.Items, compareItems)
	}

	for i := range min(len(v.Items), len(other.Items)) {
		m.maskValue(lang.JoinIndex(at, i), &v.Items[i], other.Items[i])
	}
	for i, f := range v.Fields {
		if value, ok := other.Field(f.Name); ok {
			m.maskValue(lang.JoinField(at, f.Name), &v.Fields[i].Value, value)
		}
	}
	if isScalar(*v) {
		v.Kind = lang.String
		v.Text = m.maskLines(at, v.Text, other.Text)
	}
}

func (m *masker) warnOfOrder(at string) {
	d := describeVariation(m.document, at, "the chart renders this in another order each time, so it is shown sorted")
	d.Hint = "range over the map itself, or sort the list with sortAlpha"
	m.warnings = append(m.warnings, d)
}

// compareItems orders the items of a list by their names, if they have any.
func compareItems(a, b lang.Value) int {
	if first, second := a.Get("name").Text, b.Get("name").Text; first != "" || second != "" {
		return cmp.Compare(first, second)
	}
	return bytes.Compare(a.AppendJSON(nil), b.AppendJSON(nil))
}

func isReordered(a, b []lang.Value) bool {
	sort := func(items []lang.Value) []lang.Value { return slices.SortedFunc(slices.Values(items), compareItems) }
	return slices.CompareFunc(a, b, compareItems) != 0 && slices.CompareFunc(sort(a), sort(b), compareItems) == 0
}

// maskLines masks only the lines of a text that differ.
func (m *masker) maskLines(at, text, other string) string {
	lines, others := strings.Split(text, "\n"), strings.Split(other, "\n")
	if len(lines) != len(others) {
		return lang.Unknown
	}

	sorted := slices.Sorted(slices.Values(lines))
	if text != other && slices.Equal(sorted, slices.Sorted(slices.Values(others))) {
		m.warnOfOrder(at)
		return strings.Join(sorted, "\n")
	}

	for i := range lines {
		if lines[i] != others[i] {
			lines[i] = lang.Unknown
		}
	}
	return strings.Join(lines, "\n")
}

func listDifferences(at string, a, b lang.Value) (paths []string) {
	if a.Kind != b.Kind || a.Text != b.Text || len(a.Items) != len(b.Items) || len(a.Fields) != len(b.Fields) {
		return []string{at}
	}
	for i, item := range a.Items {
		paths = append(paths, listDifferences(lang.JoinIndex(at, i), item, b.Items[i])...)
	}
	for i, f := range a.Fields {
		if f.Name != b.Fields[i].Name {
			return []string{at}
		}
		paths = append(paths, listDifferences(lang.JoinField(at, f.Name), f.Value, b.Fields[i].Value)...)
	}
	return paths
}
