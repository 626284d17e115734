package apply

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// skipHooks removes the Helm and Argo CD hooks that would run at the wrong
// moment from the documents, and names each in a warning.
func (p *planner) skipHooks() {
	p.skipDocuments(func(doc object.Object) string {
		if hook := findUnsupportedHook(doc); hook != "" {
			return "Writ does not run hooks (" + hook + "); remove the annotation to apply it like any other object"
		}
		return ""
	})
}

// skipDocuments removes the documents for which explain returns a reason. An
// object that the release already has under such a name stays as it is.
func (p *planner) skipDocuments(explain func(object.Object) string) {
	rest := *p.bundle
	rest.Documents = slices.DeleteFunc(slices.Clone(rest.Documents), func(d render.Document) bool {
		why := explain(d.Object)
		if why != "" {
			p.skipped[d.Object.Key()] = true
			p.warnings = append(p.warnings, fmt.Sprintf("%s is skipped: %s", d.Object.Key(), why))
		}
		return why != ""
	})
	p.bundle = &rest
}

// prerequisites are the kinds that run nothing and are applied before workloads,
// which is all that a pre-install hook of such a kind asks for.
var prerequisites = []api.Kind{api.Definition, api.Namespace, api.ConfigMap, api.Secret, api.ServiceAccount, api.PersistentVolumeClaim}

// findUnsupportedHook returns a document's hook annotation as "name: value",
// or "" if the document can be applied as usual.
func findUnsupportedHook(doc object.Object) string {
	annotations := doc.Meta().Annotations
	for _, name := range []string{"helm.sh/hook", "argocd.argoproj.io/hook"} {
		phases := strings.FieldsFunc(strings.ToLower(annotations[name]), func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
		if len(phases) == 0 || slices.Contains(phases, "sync") {
			continue
		}
		early := slices.ContainsFunc(phases, func(phase string) bool { return phase == "pre-install" || phase == "crd-install" || phase == "presync" })
		temporary := strings.Contains(strings.ToLower(annotations[name+"-delete-policy"]), "succeeded")
		if !early || temporary || !slices.ContainsFunc(prerequisites, func(k api.Kind) bool { return hasKind(doc.Key(), k) }) {
			return name + ": " + annotations[name]
		}
	}
	return ""
}
