package tool

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	source "github.com/writ-dev/writ/lang/yaml"
)

// maxTrials bounds the runs that tell unread values from read ones, one by one.
const maxTrials = 8

// valueUsage is how the templates of a chart and its subcharts refer to values. A
// chart can compute the names that it reads, so this only finds suspects.
type valueUsage struct {
	// children has the names that follow a name in a chain such as .Values.image.tag.
	children map[string]map[string]bool
	// passed has the names whose whole value is used, as by toYaml, with or a variable.
	passed map[string]bool
	// fields and quoted have all names after a dot, and all words in quotes.
	fields, quoted map[string]bool
	// feeds has, for each key of a template, the last names of the chains on its line.
	feeds  map[string][]string
	charts chartOutlines
}

var (
	templateAction = regexp.MustCompile(`(?s)\{\{-?\s*(.*?)\}\}`)
	fieldChain     = regexp.MustCompile(`(?:\.\w+)+`)
	quotedText     = regexp.MustCompile(`"[\w./-]+"`)
	conditionOnly  = regexp.MustCompile(`^(else\s+)?if\s`)
)

// addFile scans a file of the chart. Any file may be a template, through tpl.
func (u *valueUsage) addFile(name string, data []byte) {
	if u.fields == nil {
		*u = valueUsage{map[string]map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string][]string{}, chartOutlines{}}
	}
	u.charts.addFile(name, data)
	if !bytes.Contains(data, []byte("{{")) {
		return
	}
	for _, m := range templateAction.FindAllSubmatch(data, -1) {
		u.addAction(string(m[1]))
	}
	for line := range strings.Lines(string(data)) {
		key, action, ok := strings.Cut(line, "{{")
		if !ok {
			continue
		}
		if m := templateKey.FindStringSubmatch(key); m != nil {
			for _, chain := range fieldChain.FindAllString(action, -1) {
				if last := chain[strings.LastIndex(chain, ".")+1:]; !slices.Contains(u.feeds[m[1]], last) {
					u.feeds[m[1]] = append(u.feeds[m[1]], last)
				}
			}
		}
	}
}

func (u *valueUsage) addAction(action string) {
	for _, chain := range fieldChain.FindAllString(action, -1) {
		names := strings.Split(chain[1:], ".")
		for i, name := range names {
			if u.fields[name] = true; i == 0 {
				continue
			}
			if u.children[names[i-1]] == nil {
				u.children[names[i-1]] = map[string]bool{}
			}
			u.children[names[i-1]][name] = true
		}
		if last := names[len(names)-1]; !conditionOnly.MatchString(action) {
			u.passed[last] = true
		}
	}
	for _, text := range quotedText.FindAllString(action, -1) {
		text = strings.Trim(text, `"`)
		for _, name := range append(strings.Split(text, "."), text) {
			u.quoted[name] = true
		}
	}
}

// unreadValue is a value that no template seems to read.
type unreadValue struct {
	path []string
	pos  diag.Position
	near string // the name that was probably meant
}

// valueSearch finds the unread values of one chart.
type valueSearch struct {
	*valueUsage
	findNearest func(name string, known []string) string
	found       []unreadValue
}

// valuesRoot is what templates call the top of a chart's values.
const valuesRoot = "Values"

func (s *valueSearch) addSuspect(at []string, f lang.Field, near string) {
	v := unreadValue{append(slices.Clip(at), f.Name), cmp.Or(f.Pos, f.Value.Pos), near}
	if !slices.ContainsFunc(s.found, func(o unreadValue) bool { return o.pos == v.pos && slices.Equal(o.path, v.path) }) {
		s.found = append(s.found, v)
	}
}

// visitChart searches the values of a chart or subchart.
func (s *valueSearch) visitChart(at []string, c *chartOutline, v lang.Value) {
	defaults, _ := parseDocument(string(c.defaults)) // helm reports the error
	switches := c.listSwitches()
	s.visitSwitches(at, nil, switches, v, defaults)
	var own lang.Value
	for _, f := range v.Fields {
		here := append(slices.Clip(at), f.Name)
		subchart, alias, isNamed := s.charts.findSubchart(c, f.Name), c.findAlias(f.Name), s.children[valuesRoot][f.Name]
		_, hasDefault := defaults.Field(f.Name)
		switch {
		case f.Name == "global" || f.Name == "tags" || strings.HasPrefix(f.Name, "x-") || strings.HasPrefix(f.Name, "_") || strings.HasPrefix(f.Name, "."):
			// These are shared with other charts, or hold YAML anchors.
		case subchart != nil && !isNamed && subchart.defaults != nil:
			s.visitChart(here, subchart, f.Value)
		case subchart != nil:
		case !isNamed && (alias != "" || f.Name == c.name && !hasDefault): // templates quote the names of charts anyway
			conditions := listNextNames(switches, []string{f.Name})
			if len(conditions) == 0 {
				s.addSuspect(at, f, alias)
			}
			for _, inner := range f.Value.Fields {
				if len(conditions) > 0 && !slices.Contains(conditions, inner.Name) {
					s.addSuspect(here, inner, "")
				}
			}
		default:
			own.Fields = append(own.Fields, f)
		}
	}
	for _, d := range c.dependencies { // so that a typo of one gets a hint
		if _, ok := defaults.Field(getValuesKey(d)); !ok {
			defaults = defaults.With(getValuesKey(d), lang.Value{})
		}
	}
	s.visit(at, valuesRoot, own, defaults, s.passed[valuesRoot])
}

// visitSwitches searches v, which is at inside in a chart's values, for misspelt
// conditions and tags.
func (s *valueSearch) visitSwitches(at, inside []string, switches [][]string, v, defaults lang.Value) {
	names, parent := listNextNames(switches, inside), valuesRoot
	if len(inside) > 0 {
		parent = inside[len(inside)-1]
	}
	for _, f := range v.Fields {
		inner, hasDefault := defaults.Field(f.Name)
		if slices.Contains(names, f.Name) {
			s.visitSwitches(at, append(slices.Clip(inside), f.Name), switches, f.Value, inner)
		} else if near := s.findNearest(f.Name, names); near != "" && !hasDefault && !s.children[parent][f.Name] && !s.children[valuesRoot][f.Name] {
			s.addSuspect(slices.Concat(at, inside), f, near)
		}
	}
}

// visit searches the fields of v, which templates call parent. isPassed says that v is
// used as a whole: then it may have any field, and only a likely typo is a suspect.
func (s *valueSearch) visit(at []string, parent string, v, defaults lang.Value, isPassed bool) {
	for _, f := range v.Fields {
		here := append(slices.Clip(at), f.Name)
		inner, hasDefault := defaults.Field(f.Name)
		switch {
		case s.children[parent][f.Name] || s.quoted[f.Name] || isPassed && s.fields[f.Name]:
			s.visit(here, f.Name, f.Value, inner, isPassed || s.passed[f.Name] || s.quoted[f.Name])
		case isPassed && hasDefault:
		default:
			known := slices.Sorted(maps.Keys(s.children[parent]))
			for _, d := range defaults.Fields {
				known = append(known, d.Name)
			}
			known = slices.DeleteFunc(known, func(name string) bool { return name == f.Name })
			if near := s.findNearest(f.Name, known); near != "" || !isPassed {
				s.addSuspect(at, f, near)
			}
		}
	}
}

// listUserValues returns the values with their positions. A parameter counts if its
// name is a plain path.
func (f *chartFiles) listUserValues() []lang.Value {
	o := f.chart.Overrides
	if o == nil {
		return f.chart.Sources
	}
	values := slices.Concat(f.chart.Sources, o.Values)
	for _, p := range o.Parameters {
		v := lang.Value{Kind: lang.String, Text: p.Value, Pos: p.Pos}
		for _, name := range slices.Backward(strings.Split(p.Name, ".")) {
			v = lang.Value{Pos: p.Pos}.With(name, v)
		}
		if !strings.ContainsAny(p.Name, `\[,`) {
			values = append(values, v)
		}
	}
	return values
}

// warnOfUnreadValues reports the values that no template names, once a run without
// them has shown that they have no effect.
func (f *chartFiles) warnOfUnreadValues(ctx context.Context, runs Renderings) error {
	values := f.listUserValues()
	if f.chart.FindNearest == nil || len(values) == 0 {
		return nil
	}
	for _, v := range values { // a value may be a template too
		f.usage.addFile("", bytes.ReplaceAll(v.AppendJSON(nil), []byte(`\"`), []byte(`"`)))
	}
	s := valueSearch{valueUsage: &f.usage, findNearest: f.chart.FindNearest}
	for _, c := range s.charts {
		for _, name := range slices.Concat(c.listSwitches()...) {
			s.quoted[name] = true
		}
	}
	for _, v := range values {
		s.visitChart(nil, s.charts.findTop(), v)
	}
	if len(s.found) == 0 {
		return nil
	}
	unread := s.found
	if f.hasEffect(ctx, runs, unread) {
		unread = slices.DeleteFunc(unread[:min(len(unread), maxTrials)], func(v unreadValue) bool {
			return len(s.found) == 1 || f.hasEffect(ctx, runs, []unreadValue{v})
		})
	}
	for _, v := range unread {
		d := f.describeUnreadValue(v)
		d.Cause = diag.NoEffect
		f.reader.Warn(d)
	}
	return ctx.Err()
}

func (f *chartFiles) describeUnreadValue(v unreadValue) diag.Diagnostic {
	d := diag.Diagnostic{Code: lang.CodeUnused, Pos: cmp.Or(v.pos, f.locateChart()), Message: "the chart never reads this value", Hint: "compare it with the chart's values.yaml, or remove it"}
	for _, name := range v.path {
		d.Path = lang.JoinField(d.Path, name)
	}
	if v.near != "" {
		d.Hint = `did you mean "` + v.near + `"?`
	}
	return d
}

// warnOfMiscasedDefaults reports the top-level keys of a local chart's values.yaml that its
// templates read only in another letter case.
func (f *chartFiles) warnOfMiscasedDefaults() {
	file := path.Join(f.chart.Path, "values.yaml")
	if f.chart.FindNearest == nil || !f.copied[file] {
		return
	}

	u := &f.usage
	documents, _, _ := source.ParseValues(file, f.defaults) // helm reports the error
	read := slices.Sorted(maps.Keys(u.children[valuesRoot]))
	for _, defaults := range documents {
		for _, field := range defaults.Fields {
			if u.fields[field.Name] || u.quoted[field.Name] || u.charts.findSubchart(u.charts.findTop(), field.Name) != nil {
				continue
			}
			for _, name := range read {
				if _, isSet := defaults.Field(name); !isSet && strings.EqualFold(name, field.Name) {
					f.reader.Warn(f.describeUnreadValue(unreadValue{[]string{field.Name}, field.Pos, name}))
				}
			}
		}
	}
}

// hasEffect reports whether the chart renders differently, or not at all, without some values.
func (f *chartFiles) hasEffect(ctx context.Context, runs Renderings, omitted []unreadValue) bool {
	omit := func(v lang.Value) lang.Value {
		for _, o := range omitted {
			v = omitField(v, o.path)
		}
		return v
	}
	trial := *f
	trial.chart.Values = nil
	for _, v := range f.chart.Sources {
		trial.chart.Values = append(trial.chart.Values, omit(v).AppendJSON(nil))
	}
	if f.chart.Overrides != nil {
		o := *f.chart.Overrides
		o.Values, trial.chart.Overrides = nil, &o
		for _, v := range f.chart.Overrides.Values {
			o.Values = append(o.Values, omit(v))
		}
		o.Parameters = slices.DeleteFunc(slices.Clone(o.Parameters), func(p lang.Parameter) bool {
			return slices.ContainsFunc(omitted, func(v unreadValue) bool { return strings.HasPrefix(p.Name+".", strings.Join(v.path, ".")+".") })
		})
	}
	args, err := trial.prepareArguments()
	if err != nil {
		return true
	}
	text, err := trial.Run(ctx, "UTC", args...)
	if err != nil {
		return true
	}
	documents, err := parseOutput(text, f.locateDocument)
	if err != nil || len(documents) != len(runs[0]) || len(documents) != len(runs[1]) {
		return true
	}
	for i, d := range documents {
		random := listDifferences("", runs[0][i], runs[1][i])
		if slices.ContainsFunc(listDifferences("", runs[0][i], d.Value), func(at string) bool { return !slices.Contains(random, at) }) {
			return true
		}
	}
	return false
}

func omitField(v lang.Value, path []string) lang.Value {
	inner, ok := v.Field(path[0])
	if ok && len(path) > 1 {
		return v.With(path[0], omitField(inner, path[1:]))
	}
	return v.Without(path[0])
}
