package apply

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// enforceable is a bundle without the documents of Writ's own kinds, which
// Kubernetes does not have, and how many those are.
func enforceable(b *render.Bundle) (*render.Bundle, int) {
	out := *b
	out.Documents = slices.DeleteFunc(slices.Clone(b.Documents), func(d render.Document) bool { return d.Object.Group() == api.Group })
	return &out, len(b.Documents) - len(out.Documents)
}

// leaveOut takes what Kubernetes does not have out of the documents, and says so.
func (p *planner) leaveOut() {
	for _, doc := range p.bundle.Documents {
		if d, _ := dependency(doc.Object); d != nil && d.Spec.Target.Class != "" {
			p.warnings = append(p.warnings, fmt.Sprintf("%s gets no %s: only Writ's cluster provisions and binds a ServiceClass", doc.Object.Key(), d.Spec.Target.Class))
		}
	}
	var n int
	if p.bundle, n = enforceable(p.bundle); n > 0 {
		p.warnings = append(p.warnings, fmt.Sprintf("documents of %s are skipped (%d): Kubernetes does not enforce declared dependencies; write NetworkPolicies", api.Group, n))
	}
}

// stopped tells what a commit in steps came to, and what stopped it.
func (cm *commit) stopped(e *api.PartialError) error {
	list := diag.From(refusal(e.Err, cm.tx.items))
	return append(list, diag.Diagnostic{
		Code: "PARTIAL", Message: fmt.Sprintf("%d of %d operations were applied and are not rolled back", e.Done, e.Operations),
		Hint: "apply again to resume",
	})
}
