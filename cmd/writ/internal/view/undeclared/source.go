package undeclared

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
)

// Language is a language that declarations are written in.
type Language string

// The languages.
const (
	CUE     Language = "cue"
	Jsonnet Language = "jsonnet"
	YAML    Language = "yaml"
)

// detectLanguage returns the language of the consumer's source.
func (a Attempt) detectLanguage() Language {
	switch file, _, _ := strings.Cut(a.Origin, ":"); {
	case a.isPlain:
	case strings.HasSuffix(file, ".cue"):
		return CUE
	case strings.HasSuffix(file, "sonnet"):
		return Jsonnet
	}
	return YAML
}

// describeFix says in one line how to declare the attempt.
func (a Attempt) describeFix() string {
	t, err := a.readTarget()
	if err != nil {
		return fmt.Sprintf("it cannot be declared: %v", err)
	}

	fix := Suggestion{Attempt: a, target: t, name: t.proposeName()}.describeDeclaration()
	isPublicLookup := t.port == 0 && strings.Contains(t.host, ".") && !t.isNonPublic
	if isPublicLookup && (a.detectLanguage() == CUE || a.detectLanguage() == Jsonnet) {
		fix += "  // or *:PORT for any public host"
	}
	return fix
}

// describeDeclaration says in one line what to add, and where.
func (s Suggestion) describeDeclaration() string {
	a := s.Attempt
	switch a.detectLanguage() {
	case CUE:
		return fmt.Sprintf("add to %s:  %s", a.Origin, s.formatCUE())
	case Jsonnet:
		return fmt.Sprintf("add to %s:  dependencies: { %s }", a.Origin, s.formatJsonnet())
	}
	where := "apply"
	if a.Origin != "" {
		where = "add beside " + a.Origin
	}
	return where + ":  " + s.formatDocument("{apiVersion: %s, kind: Dependency, metadata: %s, spec: {consumer: %s, target: %s}}")
}

func (s Suggestion) formatCUE() string {
	return fmt.Sprintf("dependencies: %s: service: %q", declare.QuoteField(s.name), s.target.formatReference(s.Namespace))
}

func (s Suggestion) formatJsonnet() string {
	return fmt.Sprintf("%s: { service: '%s' }", declare.QuoteField(s.name), s.target.formatReference(s.Namespace))
}

const documentLayout = "apiVersion: %s\nkind: Dependency\nmetadata: %s\nspec:\n  consumer: %s\n  target: %s\n"

// formatDocument fills a layout with apiVersion, metadata, consumer and target.
func (s Suggestion) formatDocument(layout string) string {
	kind, name, _ := strings.Cut(s.Consumer, "/")
	return fmt.Sprintf(layout, api.DependencyKind.APIVersion(),
		fmt.Sprintf("{name: %s, namespace: %s}", declare.QuoteYAML(s.objectName()), declare.QuoteYAML(s.Namespace)),
		fmt.Sprintf("{kind: %s, name: %s}", declare.QuoteYAML(kind), declare.QuoteYAML(name)), s.target.formatYAML())
}

// Format returns the declarations as source text. If language is empty, each is
// in that of its workload: standard library fields, or YAML documents.
func Format(list []Suggestion, language Language) string {
	var b strings.Builder
	for len(list) > 0 {
		first := list[0]
		n := slices.IndexFunc(list, func(s Suggestion) bool { return s.Namespace != first.Namespace || s.Consumer != first.Consumer })
		if n < 0 {
			n = len(list)
		}
		if b.Len() > 0 {
			b.WriteByte('\n')
		}
		formatWorkload(&b, list[:n], cmp.Or(language, first.detectLanguage()))
		list = list[n:]
	}
	return b.String()
}

func formatWorkload(b *strings.Builder, list []Suggestion, language Language) {
	title := "// Add to " + list[0].Consumer
	if origin := list[0].Origin; origin != "" {
		title += " at " + origin
	}
	switch language {
	case CUE:
		fmt.Fprintln(b, title)
		for _, s := range list {
			fmt.Fprintf(b, "%s // attempts: %d\n", s.formatCUE(), s.Attempts)
		}
	case Jsonnet:
		fmt.Fprintf(b, "%s\ndependencies+: {\n", title)
		for _, s := range list {
			fmt.Fprintf(b, "  %s,  // attempts: %d\n", s.formatJsonnet(), s.Attempts)
		}
		fmt.Fprintln(b, "},")
	default:
		for _, s := range list {
			fmt.Fprintf(b, "---\n# attempts: %d\n%s", s.Attempts, s.formatDocument(documentLayout))
		}
	}
}
