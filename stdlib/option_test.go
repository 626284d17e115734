package stdlib_test

import (
	"cmp"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/stdlib"
)

// This file derives the list of options from the CUE library. All text is both CUE and Jsonnet.

// option is a field of a definition, with the least that must be written around it.
type option struct {
	lang.Symbol
	// pkg is the name of the CUE package.
	pkg string
	// definition is the name of the outermost definition, without #.
	definition string
	path       []string
	// others are the top-level fields that the option needs.
	others string
	// before and after enclose a nested option in the value of path[0].
	before, after string
	// sample is a valid value that is not the default.
	sample string
}

func (o option) String() string { return o.definition + "." + strings.Join(o.path, ".") }

// samples have a value for an option's name or type, if its kind does not tell one.
var samples = map[string]string{
	"schedule": `"@daily"`, "timeZone": `"UTC"`, "path": `"/a"`, "medium": `"Memory"`, "duration": `"1m"`,
	"file": `{}`, "use": `"a"`, "requests": `{"cpu": 1}`, "limits": `{"cpu": 1}`, "#ServicePort": `"db:1"`, "#Quantity": `"1Gi"`,
	"#MonitorPort": "2", "#ProbePort": "2", "false": "false", "{...}": "{}",
}

// choices have the fields of which a definition needs one.
var choices = map[string][]string{
	"#Mount":            {"claim", "secret", "configMap", "emptyDir"},
	"#Probe":            {"exec", "http", "tcp", "grpc"},
	"#Probes":           {"exec", "http", "tcp", "grpc"},
	"#EnvFrom":          {"secret", "configMap"},
	"#EnvSource":        {"secret", "configMap", "field"},
	"#Dependency":       {"class", "service"},
	"#DisruptionBudget": {"minAvailable", "maxUnavailable"},
	"tls":               {"secret", "issuer"},
}

// companions are optional fields that other options of a definition rely on.
var companions = map[string][]string{
	"#App":     {`"namespace": "n"`, `"ports": {"http": {"port": 80}, "a": {"port": 81}}`},
	"http":     {`"port": 80`},
	"tcp":      {`"port": 80`},
	"#Service": {`"selector": {"a": "a"}`, `"ports": {"a": {"port": 81}}`},
}

var (
	mapType     = regexp.MustCompile(`^\{\[.*?\]: (?:string \| )?(.*)\}$`)
	listType    = regexp.MustCompile(`^\[(?:string, )?\.\.\.(.*?)\]`)
	inlineField = regexp.MustCompile(`(\w+)!: (#?\w+)`)
	numberType  = regexp.MustCompile(`^(int|number)\b`)
)

type optionLister struct {
	definitions map[string]lang.Symbol
	seen        map[string]bool
	options     []option
}

// listOptions returns each option once, in the first definition that has it.
func listOptions(t *testing.T) []option {
	t.Helper()

	options := listPackageOptions(t, "app", func(fields []string) bool { return slices.Contains(fields, "documents") })
	if len(options) < 200 {
		t.Fatalf("found only %d options", len(options))
	}
	return options
}

// listParameterOptions returns the options of #Secret and the blueprints, which in Jsonnet
// are parameters of a function.
func listParameterOptions(t *testing.T) []option {
	t.Helper()

	options := slices.Concat(
		listPackageOptions(t, "app", func(fields []string) bool { return slices.Contains(fields, "keys") }),
		listPackageOptions(t, "blueprint", func([]string) bool { return true }))
	if len(options) < 8 {
		t.Fatalf("found only %d options", len(options))
	}
	return options
}

// listPackageOptions returns the options of the definitions whose field names match.
func listPackageOptions(t *testing.T, pkg string, matches func(fields []string) bool) []option {
	t.Helper()

	names, _ := fs.Glob(stdlib.FS(), "cue/"+pkg+"/*.cue")
	files := map[string][]byte{}
	for _, name := range names {
		files[name], _ = fs.ReadFile(stdlib.FS(), name)
	}
	page, err := cue.Document(files)
	if err != nil {
		t.Fatal(err)
	}

	l := optionLister{definitions: map[string]lang.Symbol{}, seen: map[string]bool{}}
	var embedded []string
	for _, s := range page.Symbols {
		l.definitions[s.Name] = s
		embedded = append(embedded, s.Embeds...)
	}
	for _, s := range page.Symbols {
		var fields []string
		for _, f := range l.listFields(s) {
			fields = append(fields, f.Name)
		}
		if matches(fields) && !slices.Contains(embedded, s.Name) {
			l.addFields(s, option{pkg: pkg, definition: s.Name[1:]})
		}
	}
	return l.options
}

func (l *optionLister) listFields(s lang.Symbol) (fields []lang.Symbol) {
	for _, name := range s.Embeds {
		fields = append(fields, l.listFields(l.definitions[name])...)
	}
	for _, m := range inlineField.FindAllStringSubmatch(s.Type, -1) {
		fields = append(fields, lang.Symbol{Name: m[1], Type: m[2], Required: true, Pos: diag.Position{File: s.Type}})
	}

	for _, f := range s.Fields {
		if !slices.ContainsFunc(fields, func(other lang.Symbol) bool { return other.Name == f.Name }) {
			fields = append(fields, f)
		}
	}
	return fields
}

// resolveType returns the type of the items of s, and the text around an item.
func (l *optionLister) resolveType(s lang.Symbol) (item lang.Symbol, before, after string) {
	if m := mapType.FindStringSubmatch(s.Type); m != nil {
		item, _, _ = l.resolveType(lang.Symbol{Type: m[1]})
		return item, `{"b": `, "}"
	}
	if m := listType.FindStringSubmatch(s.Type); m != nil {
		item, _, _ = l.resolveType(lang.Symbol{Type: m[1]})
		return item, "[", "]"
	}
	if definition, ok := l.definitions[s.Type]; ok {
		return definition, "", ""
	}
	return s, "", ""
}

func (l *optionLister) addFields(s lang.Symbol, parent option) {
	for _, f := range l.listFields(s) {
		key := f.Pos.String() + f.Name
		if f.Computed || f.Name == "documents" || l.seen[key] {
			continue
		}
		l.seen[key] = true

		o := parent
		o.Symbol = f
		o.path = append(slices.Clone(parent.path), f.Name)
		o.sample = l.writeSample(f)
		if len(parent.path) == 0 {
			o.others = l.writeNeeded(s, f.Name)
		} else {
			o.before += "{" + l.writeNeeded(s, f.Name)
			o.after = "}" + o.after
		}
		l.options = append(l.options, o)

		item, before, after := l.resolveType(f)
		if len(parent.path) > 0 {
			o.before += fmt.Sprintf("%q: ", f.Name)
		}
		o.before += before
		o.after = after + o.after
		l.addFields(item, o)
	}
}

// writeNeeded returns the fields that s needs beside the given one.
func (l *optionLister) writeNeeded(s lang.Symbol, given string) (text string) {
	choice := choices[s.Name]
	for _, f := range l.listFields(s) {
		isChosen := len(choice) > 0 && f.Name == choice[0] && !slices.Contains(choice, given)
		isDerived := s.Name == "#Step" && f.Name == "name"
		if (f.Required || isChosen) && f.Name != given && !isDerived {
			text += fmt.Sprintf("%q: %s, ", f.Name, l.writeSample(f))
		}
	}

	if lang.FindPrerequisite(given) == "config" {
		text += `"config": {"a": "a"}, `
	}
	for _, field := range companions[s.Name] {
		if !strings.HasPrefix(field, `"`+given+`"`) {
			text += field + ", "
		}
	}
	return text
}

func (l *optionLister) writeSample(s lang.Symbol) string {
	if sample := cmp.Or(samples[s.Name], samples[s.Type]); sample != "" {
		return sample
	}

	item, before, after := l.resolveType(s)
	switch {
	case before != "":
		return before + l.writeSample(item) + after
	case len(l.listFields(item)) > 0:
		return "{" + l.writeNeeded(item, "") + "}"
	case len(item.Values) > 0:
		return item.Values[len(item.Values)-1]
	case strings.HasPrefix(item.Type, `"`):
		return item.Type
	case item.Type == "bool":
		return "true"
	case numberType.MatchString(item.Type):
		return "2"
	}
	return `"a"`
}

// writeField returns the top-level field that sets the option under the given name. A
// nested option is on a line of its own, which ends with marker.
func (o option) writeField(name, value string) (label, text string) {
	if len(o.path) == 1 {
		return name, value + ", " + marker + "\n"
	}
	return o.path[0], fmt.Sprintf("%s\n%q: %s, %s\n%s,\n", o.before, name, value, marker, o.after)
}
