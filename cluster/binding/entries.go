package binding

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
)

// Entries are the named values of a binding.
type Entries struct {
	values map[string]Value
	// templates are the entries that have yet to be expanded into values.
	templates map[string]template
	// absent says why an entry that users expect does not exist, and how to get it.
	absent map[string]string
}

// template is the text of an entry, and the field that it is written in.
type template struct{ text, path string }

// Address is where a Dependency leads.
type Address struct {
	// Host and Port are empty if there is no single one.
	Host, Port string
	// Scheme begins the URL of a target without a class.
	Scheme string
	// Provider is the content of the entry of that name.
	Provider string
}

func newEntries(a Address) *Entries {
	e := &Entries{values: map[string]Value{}, templates: map[string]template{}, absent: map[string]string{}}
	if a.Host != "" {
		e.setText("host", a.Host)
	} else {
		e.absent["host"] = "depend on one host or address, not on a range"
	}

	if a.Port != "" {
		e.setText("port", a.Port)
	} else {
		e.absent["port"] = "name exactly one port in the Dependency"
	}
	return e
}

func (e *Entries) setText(name, text string) {
	delete(e.templates, name)
	e.values[name] = Value{{Text: text}}
}

func (e *Entries) setKey(name, key string) {
	delete(e.templates, name)
	e.values[name] = Value{{Key: key}}
}

func (e *Entries) setTemplate(name, text, path string) {
	delete(e.values, name)
	e.templates[name] = template{text, path}
}

func (e *Entries) has(name string) bool {
	_, isValue := e.values[name]
	_, isTemplate := e.templates[name]
	return isValue || isTemplate
}

// ForAddress returns the entries of a Dependency without a class.
func ForAddress(a Address) *Entries {
	e := newEntries(a)
	authority := a.Host + ":" + a.Port
	if a.Scheme == "http" && a.Port == "80" || a.Scheme == "https" && a.Port == "443" {
		authority = a.Host
	}

	for _, name := range []string{"uri", "url"} {
		if reason := cmp.Or(e.absent["host"], e.absent["port"]); reason != "" {
			e.absent[name] = reason
		} else {
			e.setText(name, a.Scheme+"://"+authority)
		}
	}
	return e
}

// ForInstance returns the entries of a Dependency on an instance of a class.
func ForInstance(class *api.ServiceClass, a Address) (*Entries, *api.Problem) {
	e := newClassEntries(class, a)
	contract := class.Spec.Binding
	if contract.Passwords {
		e.setKey("username", "username")
		e.setKey("password", "password")
	}

	// The URI has the instance's own values, even where a fixed entry replaces one.
	uri, problem := e.expand(template{text: e.formatOrigin()}, nil)
	if problem != nil {
		return nil, problem
	}
	e.values["uri"] = append(uri, Part{Text: contract.URISuffix})

	e.addClassTemplates(class)
	for name, text := range contract.Entries {
		e.setText(name, text)
	}
	return e, e.expandAll()
}

// ListCommonEntries returns the names of the entries that every class with passwords has.
func ListCommonEntries() []string {
	class := &api.ServiceClass{Spec: api.ServiceClassSpec{Binding: api.BindingTemplate{Passwords: true}}}
	e, _ := ForInstance(class, Address{Host: "host", Port: "1"}) // only templates can fail
	return slices.Sorted(maps.Keys(e.values))
}

// ForExisting returns the entries of a Dependency whose target stands in for a class.
func ForExisting(class *api.ServiceClass, b *api.ExistingBinding, a Address) (*Entries, *api.Problem) {
	e := newClassEntries(class, a)
	e.addClassTemplates(class)
	for name, text := range b.Entries {
		e.setTemplate(name, text, api.FieldPath(".spec.binding.entries", name))
	}
	for name, key := range b.ListKeys() {
		e.setKey(name, key)
	}

	for _, name := range slices.Sorted(maps.Keys(class.Spec.Binding.Entries)) {
		if !e.has(name) {
			return nil, &api.Problem{
				Code: api.CodeBinding, Path: ".spec.binding", Message: fmt.Sprintf("consumers of class %s expect the entry %s", class.Name, name),
				Hint: fmt.Sprintf("add entries: {%s: VALUE}, or take it from the Secret with keys", name),
			}
		}
	}

	for _, name := range []string{"username", "password"} {
		e.absent[name] = "name a secret for the provider, and list " + name + " in its keys if it has any"
	}
	if !e.has("uri") {
		suffix := b.URISuffix
		if suffix == "" && e.has("database") {
			suffix = "/${database}"
		}
		e.setTemplate("uri", e.formatOrigin()+suffix, ".spec.binding.uriSuffix")
	}

	// A template of the class is left out if the provider lacks what it is made of.
	for _, name := range slices.Sorted(maps.Keys(e.templates)) {
		if e.templates[name].path != classPath {
			continue
		}
		if _, problem := e.find(name, classPath, nil); problem != nil && problem.Path == classPath {
			e.absent[name] = "add it to the provider's entries or keys"
			delete(e.templates, name)
		}
	}
	return e, e.expandAll()
}

// classPath is the field that is blamed for a template of the class.
const classPath = ".spec.target"

func newClassEntries(class *api.ServiceClass, a Address) *Entries {
	e := newEntries(a)
	e.setText("type", cmp.Or(class.Spec.Binding.Type, class.Name))
	e.setText("provider", a.Provider)
	return e
}

func (e *Entries) addClassTemplates(class *api.ServiceClass) {
	for name, text := range class.Spec.Binding.Templates {
		e.setTemplate(name, text, classPath)
	}
}

// formatOrigin returns the template of a URI up to its port.
func (e *Entries) formatOrigin() string {
	login := ""
	switch {
	case e.has("username") && e.has("password"):
		login = "${username}:${password}@"
	case e.has("username"):
		login = "${username}@"
	case e.has("password"):
		login = ":${password}@"
	}

	if !e.has("port") {
		return "${type}://" + login + "${host}"
	}
	return "${type}://" + login + "${host}:${port}"
}

func (e *Entries) expandAll() *api.Problem {
	for _, name := range slices.Sorted(maps.Keys(e.templates)) {
		if _, problem := e.find(name, "", nil); problem != nil {
			return problem
		}
	}
	return nil
}

// find returns an entry that the field at path refers to, through the entries in chain.
func (e *Entries) find(name, path string, chain []string) (Value, *api.Problem) {
	if v, ok := e.values[name]; ok {
		return v, nil
	}

	t, ok := e.templates[name]
	if !ok {
		return nil, e.describeUnknown(name, path)
	}
	if slices.Contains(chain, name) {
		cycle := strings.Join(append(chain, name), " → ")
		return nil, &api.Problem{Code: api.CodeBinding, Path: path, Message: "the entries refer to each other: " + cycle, Hint: "write one of them out"}
	}

	v, problem := e.expand(t, append(slices.Clone(chain), name))
	if problem == nil {
		e.values[name] = v
		delete(e.templates, name)
	}
	return v, problem
}

func (e *Entries) describeUnknown(name, path string) *api.Problem {
	p := DescribeUnknownEntry(name, path, slices.AppendSeq(slices.Collect(maps.Keys(e.values)), maps.Keys(e.templates)))
	p.Hint = cmp.Or(e.absent[name], p.Hint)
	return p
}

// DescribeUnknownEntry reports that the field at path refers to an entry that is not among known.
func DescribeUnknownEntry(name, path string, known []string) *api.Problem {
	known = slices.Compact(slices.Sorted(slices.Values(known)))
	hint := "use one of: " + strings.Join(known, ", ")
	if near := api.Nearest(name, known); near != "" {
		hint = "did you mean the entry " + near + "?" // api.DidYouMean would replace the whole text
	}
	return &api.Problem{Code: api.CodeBinding, Path: path, Message: fmt.Sprintf("the binding has no entry %q", name), Hint: hint}
}

func (e *Entries) expand(t template, chain []string) (Value, *api.Problem) {
	segments, err := parseTemplate(t.text)
	if err != nil {
		return nil, &api.Problem{Code: api.CodeBinding, Path: t.path, Message: err.Error()}
	}
	return e.join(segments, t.path, chain)
}

func (e *Entries) join(segments []segment, path string, chain []string) (joined Value, problem *api.Problem) {
	length := 0
	for _, s := range segments {
		v := Value{{Text: s.text}}
		if s.entry != "" {
			v, problem = e.find(s.entry, path, chain)
		} else if s.text == "" {
			continue
		}
		if problem != nil {
			return nil, problem
		}

		if s.isInURL {
			v = v.escape(s.entry == "username" || s.entry == "password")
		}
		joined = append(joined, v...)

		length += v.measure()
		if length > maxLength {
			return nil, &api.Problem{Code: api.CodeBinding, Path: path, Message: fmt.Sprintf("expands to more than %d bytes", maxLength)}
		}
	}
	return joined, nil
}

// List returns the entries by name.
func (e *Entries) List() map[string]Value { return e.values }

// ComposeVariables returns the values of a Dependency's spec.env.
func (e *Entries) ComposeVariables(env map[string]string) (map[string]Value, []api.Problem) {
	values := map[string]Value{}
	var problems []api.Problem
	for _, name := range slices.Sorted(maps.Keys(env)) {
		path := api.FieldPath(".spec.env", name)
		segments, err := parseVariable(env[name])
		if err != nil {
			problems = append(problems, api.Problem{Code: api.CodeBinding, Path: path, Message: err.Error()})
			continue
		}

		v, problem := e.join(segments, path, nil)
		if problem != nil {
			problems = append(problems, *problem)
		}
		values[name] = v
	}
	return values, problems
}
