package apply

import (
	"fmt"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// SupersededError reports that another apply, a rollback or a deletion took over the release
// before a [Run] was complete. What is ready after that is no evidence for the Run's plan. The
// Run has skipped its remaining stages, and has not rolled back.
type SupersededError struct {
	// Key identifies the Release.
	Key object.Key
	// Revision is the revision that the Run waited for. It is zero if the Run had not
	// committed one yet, or if its plan was empty and outdated from the start.
	Revision int64
	// Successor is the revision that replaces it. It is zero if the release was deleted.
	Successor int64
	// Pending reports whether the other apply has only begun to write Successor.
	Pending bool
	// By is the author of Successor. It is empty if that is unknown.
	By string
	// Rollback is the revision that Successor restores, or zero.
	Rollback int64
	// Partial reports whether the Run applied changes that no revision of its own records.
	Partial bool

	// history is the command that lists the release's revisions.
	history string
}

// Error names the replacing revision and its author.
func (e *SupersededError) Error() string { return e.buildDiagnostics().Error() }

// Unwrap returns the error as a [diag.List].
func (e *SupersededError) Unwrap() error { return e.buildDiagnostics() }

func (e *SupersededError) buildDiagnostics() diag.List {
	d := diag.Diagnostic{Code: "SUPERSEDED", Object: e.Key.String()}
	if e.Successor == 0 {
		d.Message = "was deleted before this apply was complete"
		d.Hint = "find out who deleted it before you apply again"
		return diag.List{d}
	}

	subject := "this apply"
	if e.Revision > 0 {
		subject = fmt.Sprint("revision ", e.Revision)
	}
	verb := "was replaced"
	if e.Pending {
		verb = "is being replaced"
	}
	successor := "an apply"
	if e.Rollback > 0 {
		successor = fmt.Sprint("a rollback to revision ", e.Rollback)
	}

	d.Message = fmt.Sprintf("%s %s by revision %d, %s by %s; the remaining stages did not run", subject, verb, e.Successor, successor, orSomebody(e.By))
	if e.history != "" {
		d.Hint = "see " + e.history + " before you apply again"
	}
	return diag.List{d}
}
