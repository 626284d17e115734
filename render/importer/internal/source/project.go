package source

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang/cue"
)

const (
	// SecretFile has all Secrets, and nothing else.
	SecretFile = "secret.cue"
	sharedFile = "shared.cue"
	header     = "package app\n"
)

// Unit is one use of a library definition.
type Unit struct {
	// Definition is a name in writ.dev/app, such as "#App".
	Definition string
	Spec       *Node
	// Owner is the unit in whose file this one goes. Without one it has its own.
	Owner *Unit

	usesCommon bool
	// ports are the hidden fields that namePorts has added.
	ports []Field
}

// Name returns the name of the unit's objects.
func (u *Unit) Name() string { return u.Spec.GetText("name") }

func (u *Unit) isWorkload() bool { return u.Spec.Get("image") != nil }

// Program returns a program that renders only this unit.
func (u *Unit) Program() []byte {
	return []byte(header + "import \"writ.dev/app\"\n" + u.format("unit"))
}

func (u *Unit) format(label string) string {
	prefix := cue.QuoteLabel(label) + ": app." + u.Definition + " & "
	if u.usesCommon {
		prefix += commonName + " & "
	}
	if u.isWorkload() {
		var hidden strings.Builder
		for _, f := range u.ports {
			hidden.WriteString("\n" + f.Name + ": " + f.Value.Text)
		}
		return prefix + "{" + hidden.String() + formatBlock(u.Spec, 0)[1:] + "\n"
	}
	return formatValue(prefix, u.Spec, 0) + "\n"
}

// Project is library units and plain documents.
type Project struct {
	Units     []*Unit
	Documents []*Node
}

var invalidInLabel = regexp.MustCompile(`[^a-z0-9]`)

// ToLabel returns the field and file name for a kind or a name.
func ToLabel(name string) string { return invalidInLabel.ReplaceAllString(strings.ToLower(name), "-") }

// Names hands out unique names.
type Names map[string]bool

// Reserve returns the first free candidate, or the last one with a number.
func (taken Names) Reserve(candidates ...string) string {
	name := candidates[len(candidates)-1]
	if i := slices.IndexFunc(candidates, func(c string) bool { return !taken[c] }); i >= 0 {
		name = candidates[i]
	}
	for base, n := name, 2; taken[name]; n++ {
		name = fmt.Sprint(base, n)
	}
	taken[name] = true
	return name
}

// Files returns a file for each workload and each kind of plain document. With
// share, repeated values move to a file of their own.
func (p Project) Files(share bool) (map[string][]byte, error) {
	p = p.clone()
	texts := map[string]string{}
	if share {
		for _, u := range p.Units {
			u.namePorts()
		}
		common := p.extractCommon()
		values := p.extractRegistries() + p.extractValues(common)
		if text := formatCommon(common) + values; text != "" {
			texts[sharedFile] = header + text
		}
	}
	labels := Names{"app": true, "shared": true, "secret": true}
	kinds := map[string][]*Node{}
	for _, d := range p.Documents {
		label := ToLabel(d.GetText("kind"))
		kinds[label] = append(kinds[label], d)
	}
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		label := kind
		if kind != "secret" {
			label = labels.Reserve(kind, kind+"-objects")
		}
		texts[label+".cue"] = header + formatKind(label, kinds[kind])
	}
	files := map[*Unit]string{}
	for _, u := range p.Units { // owners come first
		name := ToLabel(u.Name())
		label := labels.Reserve(name, name+"-"+strings.ToLower(u.Definition[1:]))
		if files[u] = files[u.Owner]; u.Owner == nil {
			files[u] = label + ".cue"
			texts[files[u]] = header + "\nimport \"writ.dev/app\"\n"
		}
		texts[files[u]] += "\n" + u.format(label)
	}
	formatted := map[string][]byte{}
	for name, text := range texts {
		var err error
		if formatted[name], err = cue.Format(name, []byte(text)); err != nil {
			return nil, err
		}
	}
	return formatted, nil
}

func (p Project) clone() (c Project) {
	copies := map[*Unit]*Unit{}
	for _, u := range p.Units {
		copies[u] = &Unit{Definition: u.Definition, Spec: u.Spec.Clone(), Owner: copies[u.Owner]}
		c.Units = append(c.Units, copies[u])
	}
	for _, d := range p.Documents {
		c.Documents = append(c.Documents, d.Clone())
	}
	return c
}

// formatKind writes the documents of one kind under their names.
func formatKind(label string, documents []*Node) (text string) {
	keys := Names{}
	for _, d := range documents {
		name := d.GetText("metadata", "name")
		key := keys.Reserve(name, d.GetText("metadata", "namespace")+"/"+name)
		text += fmt.Sprintf("\n%s: %s: %s\n", cue.QuoteLabel(label), cue.QuoteLabel(key), formatBlock(d, 0))
	}
	return text
}
