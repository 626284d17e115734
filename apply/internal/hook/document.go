package hook

import (
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/annotation"
)

// Document is a hook's document with its parsed annotations.
type Document struct {
	render.Document
	annotation.Hook
}

// Separation is the result of [Separate].
type Separation struct {
	// Ordinary are the documents that are applied.
	Ordinary []render.Document
	// Hooks are in running order.
	Hooks []Document
	// Unapplied has the keys of the hooks, and of the documents that are neither applied nor run.
	Unapplied []object.Key
	Warnings  []string
}

// lostSecretReason says why a Secret from the history cannot run as a hook.
const lostSecretReason = "history keeps no Secret values [APPLY005]"

// Separate divides documents into hooks and ordinary documents. isFromHistory says that the
// documents come from a stored revision. Invalid annotations are reported as a [diag.List].
func Separate(documents []render.Document, isFromHistory bool) (Separation, error) {
	var s Separation
	var errs diag.List

	for _, d := range documents {
		k := d.Object.Key()
		spec, err := Parse(d.Object)
		if err != nil && !isFromHistory { // an earlier version may have stored the revision
			errs = append(errs, diag.Diagnostic{Code: "HOOK", Pos: d.Origin.Field(".metadata.annotations"), Object: k.String(), Message: err.Error()})
		}
		if reason := explainSkip(d.Object, spec, isFromHistory); reason != "" {
			s.Unapplied = append(s.Unapplied, k)
			s.Warnings = append(s.Warnings, k.String()+" is skipped: "+reason)
			continue
		}
		if spec.Unsupported != "" {
			s.Warnings = append(s.Warnings, k.String()+": "+spec.Unsupported)
		}

		if spec.Runs() {
			s.Hooks = append(s.Hooks, Document{d, spec})
			s.Unapplied = append(s.Unapplied, k)
		} else {
			s.Ordinary = append(s.Ordinary, d)
		}
	}

	sortDocuments(s.Hooks)
	return s, errs.Err()
}

// explainSkip returns why a document is neither applied nor run, or "".
func explainSkip(doc object.Object, spec annotation.Hook, isFromHistory bool) string {
	switch {
	case !spec.Runs() && spec.Unsupported != "":
		return spec.Unsupported + "; remove the annotation to apply it like any other object"
	case spec.Runs() && isFromHistory && isBlankSecret(doc):
		return lostSecretReason
	}
	return ""
}

func isBlankSecret(doc object.Object) bool {
	return secret.Is(doc.Key()) && secret.Blank(doc)
}

// sortDocuments puts hooks in running order.
func sortDocuments(hooks []Document) {
	slices.SortStableFunc(hooks, func(a, b Document) int {
		return cmp.Or(cmp.Compare(a.Weight, b.Weight), cmp.Compare(rankKind(a.Object), rankKind(b.Object)), cmp.Compare(a.Object.Name(), b.Object.Name()))
	})
}

// rankKind orders the hooks of one weight so that each follows the objects that it refers to.
func rankKind(o object.Object) int {
	switch {
	case hasPods(o.Key()):
		return 2
	case strings.HasSuffix(o.Kind(), "RoleBinding"):
		return 1
	}
	return 0
}
