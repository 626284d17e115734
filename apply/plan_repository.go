package apply

import (
	"fmt"
	"strings"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/lang/diag"
)

// isFromOtherRepository reports whether the release is known to be another repository's.
func (p *planner) isFromOtherRepository() bool {
	source := p.options.Source
	isSameCommit := source != "" && source == p.release.Spec.Source && !strings.HasSuffix(source, "+changes")
	return !isSameCommit && record.ReadOrigin(p.release.Object).Differs(p.options.Origin)
}

// checkRepository keeps a project from replacing another one that has the same name.
func (p *planner) checkRepository() error {
	o := p.options
	if o.Adopt || !p.isFromOtherRepository() {
		return nil
	}

	hint := "give this project another name or namespace in writ.yaml; if the repository has moved, apply once with --adopt"
	if o.Mover != nil {
		hint = "give this project another name or namespace in writ.yaml; if the repository has moved, let the Source adopt once, with 'writ sync add --update --adopt'"
	}
	return diag.List{{
		Code:    "APPLY002",
		Message: fmt.Sprintf("release %s/%s belongs to %s, and this project is in %s", o.Namespace, o.Release, record.ReadOrigin(p.release.Object), o.Origin),
		Hint:    hint,
	}}
}

// findOrigin returns the origin to record. Each clone adds what it knows, since a shallow one
// lacks the history and a local one the address.
func (p *planner) findOrigin() git.Origin {
	if p.isFromOtherRepository() {
		return p.options.Origin
	}
	return record.ReadOrigin(p.release.Object).Merge(p.options.Origin)
}
