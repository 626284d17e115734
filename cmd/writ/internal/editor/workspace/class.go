package workspace

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/stdlib"
)

// class is a ServiceClass with its Blueprint, which may be nil.
type class struct {
	ServiceClass *api.ServiceClass `json:"serviceClass"`
	Blueprint    *api.Blueprint    `json:"blueprint"`
}

// definedClass finds the name and the description of a class in the comment of its definition.
var definedClass = regexp.MustCompile(`(?s)^#\w+ is the class ([-\w]+): (.*)`)

// standardParameters describes the parameters of the standard classes.
var standardParameters = map[string]string{
	"storage":   "The size of the instance's volume.",
	"resources": "The requests and limits of the instance's container.",
	"instances": "The number of servers.",
}

// commonEntries describes the entries that a class need not declare.
var commonEntries = map[string]string{
	"host":     "The host name of the service.",
	"port":     "The port number of the service.",
	"uri":      "The address as a URI, with the credentials if there are any.",
	"url":      "The address as a URL.",
	"username": "The user name.",
	"password": "The password.",
	"type":     "The type of the binding, such as postgresql.",
	"provider": "The provider of the binding.",
}

// sampleAddress has the parts without which a binding lacks entries.
var sampleAddress = binding.Address{Host: "host", Port: "1"}

var loadStandardClasses = sync.OnceValue(func() map[string]class {
	texts, _ := stdlib.ListClassDocuments() // they are built in, and tested
	classes := map[string]class{}
	for _, text := range texts {
		var c class
		if yaml.Unmarshal(text, &c) == nil {
			classes[c.ServiceClass.Name] = c
		}
	}
	return classes
})

// listClasses returns the standard classes and the project's, which take precedence. s may be nil.
func (s *Snapshot) listClasses() map[string]class {
	classes := maps.Clone(loadStandardClasses())
	if s == nil || s.result == nil {
		return classes
	}

	for _, e := range s.result.Environments {
		for _, d := range e.Documents {
			if c, ok := decodeClass(d.Object, e.Bundle); ok {
				classes[d.Object.Name()] = c
			}
		}
	}
	return classes
}

func decodeClass(o object.Object, bundle *render.Bundle) (c class, ok bool) {
	if !api.ServiceClassKind.Is(o) {
		return c, false
	}
	decoded, err := api.Decode[api.ServiceClass](o)
	if err != nil {
		return c, false
	}

	c.ServiceClass = decoded
	if d, ok := bundle.Find(api.BlueprintKind.Key("", decoded.Spec.Blueprint)); ok {
		c.Blueprint, _ = api.Decode[api.Blueprint](d.Object) // an invalid one has a diagnostic
	}
	return c, true
}

func (q *Query) listClassNames() (names []Completion) {
	classes := q.snapshot.listClasses()
	for _, name := range slices.Sorted(maps.Keys(classes)) {
		names = append(names, Completion{Label: name, Detail: "ServiceClass", Documentation: classes[name].describe()})
	}
	return names
}

// addClassDetails adds what depends on classes to the schema of an option of a dependency.
// className is empty for a dependency on a service.
func (q *Query) addClassDetails(option schema, className string) schema {
	c, isKnown := q.snapshot.listClasses()[className]
	switch {
	case option.name == "class":
		option.values = q.listClassNames()
	case option.name == "params" && isKnown:
		option.fields = c.listParameters
	case option.name == "env":
		entries := describeEntries(binding.ListCommonEntries(), nil)
		if isKnown {
			entries = c.listEntries()
		} else if className == "" {
			entries = describeEntries(slices.Sorted(maps.Keys(binding.ForAddress(sampleAddress).List())), nil)
		}
		option.element = func(string) schema { return schema{values: entries} }
	}
	return option
}

func (c class) describe() string {
	var paragraphs []string
	for _, definition := range loadDefinitions() {
		if match := definedClass.FindStringSubmatch(definition.Text); match != nil && match[1] == c.ServiceClass.Name {
			paragraphs = append(paragraphs, "The standard class "+match[1]+" is "+strings.TrimSpace(match[2]))
		}
	}

	var parameters, entries []string
	for _, parameter := range c.listParameters() {
		parameters = append(parameters, parameter.name)
	}
	for _, entry := range c.listEntries() {
		entries = append(entries, entry.Label)
	}

	paragraphs = append(paragraphs, "Parameters: "+cmp.Or(strings.Join(parameters, ", "), "none"), "Entries: "+strings.Join(entries, ", "))
	return strings.Join(paragraphs, "\n\n")
}

func (c class) listParameters() []schema {
	var declared openAPI
	if params := c.ServiceClass.Spec.Params; params == nil || json.Unmarshal(params.Raw, &declared) != nil {
		return nil
	}

	parameters := newParameterSchema("", declared).listFields()
	if _, isStandard := loadStandardClasses()[c.ServiceClass.Name]; !isStandard {
		return parameters
	}

	for i, p := range parameters {
		if declared.Properties[p.name].Description == "" {
			parameters[i].documentation = strings.TrimSpace(standardParameters[p.name] + " " + p.documentation)
		}
		if p.name == "resources" && len(p.listFields()) == 0 {
			parameters[i].fields = newKubernetesSchema(reflect.TypeFor[corev1.ResourceRequirements]()).fields
		}
	}
	return parameters
}

func newParameterSchema(name string, o openAPI) schema {
	s := schema{name: name, typeName: o.Type, documentation: o.Description, values: o.listValues(o.Description)}
	if o.Default != nil {
		s.documentation = strings.TrimSpace(fmt.Sprintf("%s The default is %s.", o.Description, o.Default))
	}

	s.fields = func() (fields []schema) {
		for _, name := range slices.Sorted(maps.Keys(o.Properties)) {
			fields = append(fields, newParameterSchema(name, o.Properties[name]))
		}
		return fields
	}

	element := o.Items
	if element == nil {
		_ = json.Unmarshal(o.AdditionalProperties, &element) // a Boolean describes no entries
	}
	if element != nil {
		s.element = func(string) schema { return newParameterSchema("", *element) }
	}
	return s
}

func (c class) listEntries() []Completion {
	own := map[string]string{}
	if c.Blueprint != nil && c.Blueprint.Spec.Operator != nil {
		for name, key := range c.Blueprint.Spec.Operator.Keys {
			own[name] = fmt.Sprintf("The key %q of the operator's Secret.", key)
		}
	}

	contract := c.ServiceClass.Spec.Binding
	for _, texts := range []map[string]string{contract.Templates, contract.Entries} {
		for name, text := range texts {
			own[name] = fmt.Sprintf("The class sets it to %q.", text)
		}
	}

	names := slices.Collect(maps.Keys(own))
	if entries, _ := binding.ForInstance(c.ServiceClass, sampleAddress); entries != nil {
		names = slices.AppendSeq(names, maps.Keys(entries.List()))
	}
	slices.Sort(names)
	return describeEntries(slices.Compact(names), own)
}

func describeEntries(names []string, own map[string]string) (entries []Completion) {
	for _, name := range names {
		entries = append(entries, Completion{Label: name, Detail: "binding entry", Documentation: cmp.Or(own[name], commonEntries[name])})
	}
	return entries
}
