package render

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/editorcopy"
)

const (
	// minRedacted is the length below which a value cannot be told from the
	// other words of a message.
	minRedacted = 4
	// maxScanned bounds the files and directories that mayHaveSecrets visits.
	maxScanned = 5000
)

var (
	quotedString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`)
	messageWord  = regexp.MustCompile(`[^\s"]+`)
)

// Redactor removes input values, in their common encodings, from messages. The
// zero value removes nothing.
type Redactor struct{ values []string }

// Add includes the SecretInputs of a bundle, which may be nil.
func (r *Redactor) Add(b *Bundle) {
	if b == nil {
		return
	}
	for _, name := range b.SecretInputs {
		if value := b.Inputs[name]; !slices.Contains(r.values, value) {
			r.values = append(slices.Clip(r.values), value)
		}
	}
}

// Redact rewrites the texts of a diagnostic.
func (r Redactor) Redact(d *diag.Diagnostic) {
	var forms []string
	for _, value := range r.values {
		for _, part := range splitInput(value) {
			forms = append(forms, encodedForms(part)...)
		}
	}
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) })
	var pairs []string
	for _, form := range forms {
		pairs = append(pairs, form, Redacted)
	}
	rewriteTexts(d, strings.NewReplacer(pairs...).Replace)
}

func rewriteTexts(d *diag.Diagnostic, rewrite func(string) string) {
	d.Message, d.Hint, d.Notes = rewrite(d.Message), rewrite(d.Hint), slices.Clone(d.Notes)
	for i := range d.Notes {
		d.Notes[i].Text = rewrite(d.Notes[i].Text)
	}
}

// splitInput returns a value, its lines, and the string values of JSON or Jsonnet in it.
func splitInput(value string) []string {
	parts := append(strings.Split(value, "\n"), value)
	for _, at := range quotedString.FindAllStringIndex(value, -1) {
		if !strings.HasPrefix(strings.TrimSpace(value[at[1]:]), ":") {
			text := value[at[0]+1 : at[1]-1]
			_ = json.Unmarshal([]byte(`"`+text+`"`), &text) // otherwise it stays as written
			parts = append(parts, text)
		}
	}
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return slices.DeleteFunc(slices.Compact(parts), func(p string) bool { return len(p) < minRedacted || isBoolean(p) })
}

func encodedForms(text string) []string {
	quoted := strconv.Quote(text)
	escaped, _ := json.Marshal(text) // a string always has a form
	return slices.Compact([]string{
		text, strings.ToLower(text), quoted[1 : len(quoted)-1], string(escaped[1 : len(escaped)-1]),
		url.QueryEscape(text), url.PathEscape(text), strings.ToUpper(text), hex.EncodeToString([]byte(text)),
		base64.RawStdEncoding.EncodeToString([]byte(text)), base64.RawURLEncoding.EncodeToString([]byte(text)),
	})
}

// redactFailure removes inputs from the diagnostics of a program that failed, so
// that where they flow is unknown. To catch any transformation, it repeats the
// failure with each input scrambled and redacts the words that change.
func redactFailure(ctx context.Context, render renderFunc, o Options, environment string, problems diag.List) diag.List {
	if slices.ContainsFunc(problems, func(d diag.Diagnostic) bool { return d.Code == lang.CodeTime || d.Code == lang.CodeMemory }) {
		return problems // these quote nothing, and are slow to repeat
	}
	problems = slices.Clone(problems)
	given := lang.Program{Inputs: o.Inputs, Offers: o.Offers}.Given()
	var r Redactor
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if value := given[name]; value != environment && value != "" && !isBoolean(value) {
			r.values = append(r.values, value)
			_, err := render(ctx, o.withProbe(name, scrambleValue(value)))
			again, _ := errors.AsType[diag.List](err)
			for i := range problems {
				redactChangedWords(&problems[i], again)
			}
		}
	}
	for i := range problems {
		r.Redact(&problems[i])
	}
	return problems
}

// redactChangedWords keeps the words of d that the same problem has in again.
func redactChangedWords(d *diag.Diagnostic, again diag.List) {
	stable := map[string]bool{}
	for _, other := range again {
		if other.Code == d.Code && other.Pos == d.Pos && other.Path == d.Path {
			rewriteTexts(&other, func(text string) string {
				for _, word := range messageWord.FindAllString(text, -1) {
					stable[word] = true
				}
				return text
			})
		}
	}
	if len(stable) == 0 {
		return
	}
	rewriteTexts(d, func(text string) string {
		return messageWord.ReplaceAllStringFunc(text, func(word string) string {
			if stable[word] {
				return word
			}
			return Redacted
		})
	})
}

// scrambleValue shifts letters and digits, which keeps a value's shape. Of JSON
// and Jsonnet it changes only the string values.
func scrambleValue(value string) string {
	shift := func(r rune) rune {
		for _, span := range [][2]rune{{'a', 'z'}, {'A', 'Z'}, {'0', '9'}} {
			if r == span[1] {
				return r - 1
			} else if span[0] <= r && r < span[1] {
				return r + 1
			}
		}
		return r
	}
	if strings.IndexAny(strings.TrimSpace(value), "{[") != 0 {
		return strings.Map(shift, value)
	}
	var pairs []string
	for _, part := range splitInput(value) {
		pairs = append(pairs, `"`+part+`"`, `"`+strings.Map(shift, part)+`"`, "'"+part+"'", "'"+strings.Map(shift, part)+"'")
	}
	return strings.NewReplacer(pairs...).Replace(value)
}

// mayHaveSecrets is false only if no source file of a module mentions the kind. The
// editors' copy of the standard library does not count: its Secrets are made by
// definitions with that word in their names.
func mayHaveSecrets(module fs.FS) bool {
	errMay := errors.New("may have Secrets")
	visited := 0
	return fs.WalkDir(module, ".", func(name string, e fs.DirEntry, err error) error {
		if visited++; err != nil || visited > maxScanned {
			return errMay
		}
		if e.IsDir() && (e.Name() == ".git" || name == editorcopy.CUE || name == editorcopy.Jsonnet) {
			return fs.SkipDir
		}
		if strings.HasSuffix(name, editorcopy.Schema) {
			return nil
		}
		if !e.IsDir() && slices.Contains([]string{".cue", ".jsonnet", ".libsonnet", ".json", ".yaml", ".yml"}, strings.ToLower(path.Ext(name))) {
			if text, err := lang.ReadSource(module, name); err != nil || bytes.Contains(lang.DecodeText(text), []byte("Secret")) {
				return errMay
			}
		}
		return nil
	}) != nil
}

// renderTarget renders one target, and protects its inputs as o asks.
func (o AllOptions) renderTarget(ctx context.Context, t Target, hasSecrets func() bool) (*Bundle, error) {
	render, options := o.Render, t.Options(o.FS, o.Dir, o.Evaluators)
	b, err := render(ctx, options)
	if problems, ok := errors.AsType[diag.List](err); ok && o.RedactErrors && len(t.Inputs)+len(t.Offers) > 0 && hasSecrets() {
		err = redactFailure(ctx, render, options, t.Environment, problems)
	}
	if err == nil && o.ClassifyInputs && len(b.SecretInputs) > 0 {
		if exposures := b.classifyInputs(ctx, render, options, t.Environment); len(exposures) > 0 {
			return nil, exposures // no caller may show its documents
		}
		err = ctx.Err()
	}
	return b, err
}
