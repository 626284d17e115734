package api

// AnnotationOutcome on a ReleaseRevision is its [Outcome], once that is known. It has no
// writ.dev prefix, because earlier servers reject unknown annotations with that prefix.
const AnnotationOutcome = "writ-outcome"

// Outcome says how the apply of a revision ended.
type Outcome string

// The outcomes of a revision.
const (
	// OutcomeUnknown means that no apply has waited for the result. Revisions that earlier
	// versions of Writ wrote have this outcome too.
	OutcomeUnknown Outcome = "unknown"
	// OutcomeSucceeded means that an apply saw the revision ready and completed all its
	// stages. It is final.
	OutcomeSucceeded Outcome = "succeeded"
	// OutcomeFailed means that the revision did not become ready, failed a post-apply hook,
	// or was replaced while its apply waited. A later apply can still make it succeed.
	OutcomeFailed Outcome = "failed"
)

// ReadOutcome returns the outcome that [AnnotationOutcome] records.
func (r *ReleaseRevision) ReadOutcome() Outcome {
	outcome := Outcome(r.Annotations[AnnotationOutcome])
	if outcome != OutcomeSucceeded && outcome != OutcomeFailed {
		return OutcomeUnknown
	}
	return outcome
}
