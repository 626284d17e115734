package check

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/schema"
)

// WriteText writes the report for people: each finding with its notes and what
// to do, then what was counted. What is the same in several documents, because
// they come from one place of the source, is written once. Paint colours a word
// for a severity; nil does not.
func (r *Report) WriteText(w io.Writer, paint func(s Severity, word string) string) error {
	if paint == nil {
		paint = func(_ Severity, word string) string { return word }
	}
	var b bytes.Buffer
	again := r.repeated()
	causes := diag.Causes{}
	for _, f := range r.Findings {
		causes.Add(f.Diagnostic)
	}
	for _, f := range r.Findings {
		at := placeOf(f)
		where, first := again[at]
		if !first {
			continue // it is written already
		}
		delete(again, at)
		d, told := causes.Tell(f.Diagnostic)
		if told {
			continue
		}
		if n := where.documents() - 1; n > 0 {
			d.Message += fmt.Sprintf(" (and in %s)", phrase.Count(n, "other document"))
		}
		if len(where.environments) > 0 {
			d.Notes = append(append([]diag.Note{}, d.Notes...), diag.Note{Text: "in " + strings.Join(where.environments, ", ")})
		}
		for _, n := range f.origins() {
			n.Text = "from: " + n.Text
			d.Notes = append(slices.Clip(d.Notes), n)
		}
		diag.Write(&b, paint(f.Severity, string(f.Severity)+":"), d)
	}
	r.writeUnresolved(&b)
	for _, u := range r.uncheckedKinds() {
		fmt.Fprintf(&b, "%s %s: no schema for %s (%s): pass its CRD or a directory of JSON Schemas with --crd, or run 'writ schema --from-cluster'\n",
			paint(Warning, "unchecked:"), u.first.Pos, u.kind, phrase.Count(u.n, "document"))
	}
	fmt.Fprintln(&b, r.Summary())
	_, err := w.Write(b.Bytes())
	return err
}

// maxNotes is the number of unresolved references that the text lists.
const maxNotes = 20

// writeUnresolved writes one line for each place that has an unresolved reference.
func (r *Report) writeUnresolved(b *bytes.Buffer) {
	seen := map[place]bool{}
	for _, f := range r.Unresolved {
		if at := placeOf(f); !seen[at] {
			seen[at] = true
			if len(seen) <= maxNotes {
				fmt.Fprintf(b, "%s: %s\n", Note, f.Error())
			}
		}
	}

	if more := len(seen) - maxNotes; more > 0 {
		fmt.Fprintf(b, "%s: -o json lists %s\n", Note, phrase.Count(more, "more unresolved reference"))
	}
}

// place is what findings have in common that are the same but for the document and
// the environment.
type place struct {
	severity                  Severity
	code, path, message, hint string
	pos                       diag.Position
}

func placeOf(f Finding) place {
	message := f.Message
	_, name, _ := strings.Cut(f.Object, " ")
	if namespace, _, ok := strings.Cut(name, "/"); ok {
		message = strings.ReplaceAll(message, " "+namespace+"/", " ")
	}
	return place{f.Severity, f.Code, f.Path, message, f.Hint, f.Pos}
}

// Repeats reports whether two findings differ only in their documents and environments.
func (f Finding) Repeats(other Finding) bool { return placeOf(f) == placeOf(other) }

// whereabouts are the environments and documents that have a finding.
type whereabouts struct {
	environments []string
	// times is how often each document has it in each environment. They are named
	// without their namespaces, which often are an environment's own.
	times map[string]map[string]int
}

// documents counts one that is in several environments once.
func (w *whereabouts) documents() int {
	n := 0
	for _, in := range w.times {
		n += slices.Max(slices.Collect(maps.Values(in)))
	}
	return n
}

// repeated tells where each finding is.
func (r *Report) repeated() map[place]*whereabouts {
	out := map[place]*whereabouts{}
	for _, f := range r.Findings {
		at := placeOf(f)
		w := out[at]
		if w == nil {
			w = &whereabouts{times: map[string]map[string]int{}}
			out[at] = w
		}
		kind, name, _ := strings.Cut(f.Object, " ")
		document := kind + " " + name[strings.LastIndexByte(name, '/')+1:]
		if w.times[document] == nil {
			w.times[document] = map[string]int{}
		}
		for _, e := range f.Environments {
			if !slices.Contains(w.environments, e) {
				w.environments = append(w.environments, e)
			}
			w.times[document][e]++
		}
		if len(f.Environments) == 0 {
			w.times[document][""]++
		}
	}
	return out
}

// uncheckedKind is a kind that nothing is known about.
type uncheckedKind struct {
	kind  string
	first Document
	n     int
}

func (r *Report) uncheckedKinds() []uncheckedKind {
	var out []uncheckedKind
	at := map[string]int{}
	removed := map[string]bool{} // a CRD would not help, and a warning says so
	for _, f := range r.Findings {
		removed[f.Object] = removed[f.Object] || f.Code == schema.CodeDeprecated && f.Path == ".apiVersion"
	}
	for _, d := range r.Documents {
		if !d.isNewlyUnchecked() || removed[d.Object] {
			continue
		}
		kind, _, _ := strings.Cut(d.Object, " ")
		i, ok := at[kind]
		if !ok {
			i = len(out)
			at[kind] = i
			out = append(out, uncheckedKind{kind: kind, first: d})
		}
		out[i].n++
	}
	return out
}

// Summary counts in one line: "12 documents checked, 1 unchecked: 2 errors, 1
// warning".
func (r *Report) Summary() string {
	s := fmt.Sprintf("%s checked, %d unchecked: ", phrase.Count(r.Checked(), r.noun()), r.Unchecked())
	switch {
	case len(r.Findings) == 0 && r.Failed(r.Strict):
		return s + "--strict does not allow unchecked documents"
	case r.Base != "":
		return s + r.summarizeChange()
	case len(r.Findings) == 0:
		return s + "no problems found"
	}
	return s + phrase.Count(r.Count(Error), "error") + ", " + phrase.Count(r.Count(Warning), "warning")
}

// summarizeChange says what is new, and whether that fails the check.
func (r *Report) summarizeChange() string {
	text := "no new problems"
	if len(r.Findings) > 0 {
		text = phrase.Count(r.Count(Error), "new error") + ", " + phrase.Count(r.Count(Warning), "new warning")
	}
	if len(r.Findings) > 0 && !r.Failed(r.Strict) {
		text += " about what Writ cannot check, which only --strict fails"
	}
	if len(r.Inherited) > 0 {
		text += "; " + phrase.Count(len(r.Inherited), "older finding")
	}
	return text
}
