package appset

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/valyala/fasttemplate"

	"github.com/writ-dev/writ/lang"
)

const (
	missingKeyDefault = "missingkey=default"
	missingKeyError   = "missingkey=error"
)

// unsupportedError says why a template that may be valid is not evaluated.
type unsupportedError string

func (e unsupportedError) Error() string { return string(e) }

// renderer evaluates the templates of one set, in either style.
type renderer struct {
	isGo bool
	// option is the last of goTemplateOptions, which all set the same thing.
	option    string
	functions template.FuncMap
	parsed    map[string]*template.Template
	budget    *budget
}

func newRenderer(spec lang.Value) (*renderer, error) {
	r := &renderer{isGo: isTrue(spec.Get("goTemplate")), option: missingKeyDefault, budget: &budget{left: maxWork}}
	if !r.isGo {
		return r, nil
	}

	known := []string{missingKeyDefault, missingKeyError, "missingkey=invalid", "missingkey=zero"}
	for _, option := range spec.Get("goTemplateOptions").Items {
		if !slices.Contains(known, option.Text) {
			return nil, newError(option, fmt.Sprintf("the template option %q is unknown", option.Text), "use one of "+strings.Join(known, ", "))
		}
		r.option = option.Text
	}

	r.functions = r.budget.meterFunctions(listFunctions())
	r.parsed = map[string]*template.Template{}
	return r, nil
}

// renderValue evaluates each string and key of a value as a template of its own.
func (r *renderer) renderValue(v lang.Value, p parameters) (lang.Value, error) {
	text, err := r.renderText(v.Text, p, r.option)
	if err != nil {
		return v, describeTemplateError(v, err)
	}
	out := lang.Value{Kind: v.Kind, Pos: v.Pos, Text: text}

	for _, item := range v.Items {
		if item, err = r.renderValue(item, p); err != nil {
			return v, err
		}
		out.Items = append(out.Items, item)
	}

	for _, f := range v.Fields {
		if f.Value.Kind == lang.Null { // Argo CD drops these, also in valuesObject
			continue
		}
		if f.Name, err = r.renderText(f.Name, p, r.option); err != nil {
			return v, describeTemplateError(f.Value, err)
		}
		if f.Value, err = r.renderValue(f.Value, p); err != nil {
			return v, err
		}
		out.Fields = append(out.Fields, f)
	}
	lang.SortFields(out.Fields)
	out.Fields = slices.CompactFunc(out.Fields, func(a, b lang.Field) bool { return a.Name == b.Name })
	return out, nil
}

func (r *renderer) renderText(text string, p parameters, option string) (string, error) {
	if err := r.budget.charge(stepCost + len(text)); err != nil || !strings.Contains(text, "{{") {
		return text, err
	}

	out := &meteredWriter{budget: r.budget}
	if !r.isGo {
		err := replaceTags(out, text, p)
		return out.text.String(), err
	}

	t, err := r.parseTemplate(text)
	if err != nil {
		return "", err
	}
	err = t.Option(option).Execute(out, p.values)
	return out.text.String(), err
}

func (r *renderer) parseTemplate(text string) (*template.Template, error) {
	if t, ok := r.parsed[text]; ok {
		return t, nil
	}
	if err := r.budget.charge(stepCost * (len(r.functions) + len(text))); err != nil {
		return nil, err
	}

	t, err := template.New("").Funcs(r.functions).Parse(text)
	if err != nil {
		return nil, err
	}
	for _, defined := range t.Templates() {
		meterNodes(defined.Root)
	}
	r.parsed[text] = t
	return t, nil
}

var tagPattern = regexp.MustCompile(`\{\{.*\}\}`)

// replaceTags evaluates the default style of template. An unknown tag stays as it is.
func replaceTags(out io.Writer, text string, p parameters) error {
	if !tagPattern.MatchString(text) {
		_, err := io.WriteString(out, text)
		return err
	}

	t, err := fasttemplate.NewTemplate(text, "{{", "}}")
	if err != nil {
		return errors.New("a {{ is not closed")
	}
	_, err = t.ExecuteFunc(out, func(w io.Writer, tag string) (int, error) {
		if value, ok := p.values[strings.TrimSpace(tag)].(string); ok {
			return io.WriteString(w, value)
		}
		return io.WriteString(w, "{{"+tag+"}}")
	})
	return err
}

var errorPrefix = regexp.MustCompile(`^template: [:\d]* (executing "" )?`)

func describeTemplateError(at lang.Value, err error) error {
	if reason, ok := errors.AsType[unsupportedError](err); ok {
		return newNotFollowed(at, reason.Error())
	}
	return newError(at, "the template fails: "+errorPrefix.ReplaceAllString(err.Error(), ""), "correct the template, or the parameters of its generator")
}
