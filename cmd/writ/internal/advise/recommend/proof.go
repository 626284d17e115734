package recommend

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/cmd/writ/internal/advise/proof"
)

// prover decides which edits a patch accepts.
type prover struct {
	*Patch
	environment string
	before      *proof.Draft
}

// proveEdits adds to the patch the candidates that change only their own fields, and fail no check.
func (p *Patch) proveEdits(ctx context.Context, environment string, candidates []edit) error {
	before, err := p.editor.Render(ctx, nil)
	if err != nil {
		for _, e := range candidates {
			e.State = Unproven
			e.Reason = "the proof needs all environments, and one does not render: " + err.Error()
		}
		return ctx.Err()
	}

	// In this order each edit keeps a request within its limit.
	rank := func(e edit) int {
		if (e.Field == MemoryLimit) == (e.proposed > e.current) {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(candidates, func(a, b edit) int { return cmp.Compare(rank(a), rank(b)) })

	r := &prover{Patch: p, environment: environment, before: before}
	r.acceptEdits(ctx, candidates)
	return ctx.Err()
}

// acceptEdits tries the candidates together with the accepted edits, and bisects them if
// that fails. So the final patch has been rendered as a whole.
func (r *prover) acceptEdits(ctx context.Context, candidates []edit) {
	all := slices.Concat(r.edits, candidates)

	var others []string
	after, err := r.renderEdits(ctx, all)
	if err == nil {
		others = r.listOtherChanges(after, all)
		err = cmp.Or(r.checkValues(after, all), r.before.CheckProblems(after))
	}

	switch e := candidates[0]; {
	case err == nil && len(others) == 0:
		r.edits = all
		r.draft = after
	case len(candidates) > 1 && ctx.Err() == nil:
		r.acceptEdits(ctx, candidates[:len(candidates)/2])
		r.acceptEdits(ctx, candidates[len(candidates)/2:])
	case len(others) > 0:
		e.State = Shared
		e.Reason = "other fields use the same literal; give this one its own"
		e.SharedWith = others
	default:
		e.State = Unproven
		e.Reason = err.Error()
	}
}

func (r *prover) renderEdits(ctx context.Context, edits []edit) (*proof.Draft, error) {
	for i, e := range edits {
		for _, earlier := range edits[:i] {
			if r.editor.IsSameFile(e.file, earlier.file) && (e.start == earlier.start || e.file != earlier.file) {
				return nil, fmt.Errorf("%s is already edited for %s; run again after writing that", e.file, earlier.Workload)
			}
		}
	}

	files, err := r.applyEdits(edits)
	if err != nil {
		return nil, err
	}

	after, err := r.editor.Render(ctx, files)
	if err != nil {
		return nil, fmt.Errorf("the project does not render with the new value: %w", err)
	}
	return after, nil
}

func (r *prover) findDocument(e edit) proof.Document {
	return proof.Document{Environment: r.environment, Key: e.key}
}

// listOtherChanges returns the fields that the edits change besides their own.
func (r *prover) listOtherChanges(after *proof.Draft, edits []edit) (others []string) {
	intended := map[proof.Change]bool{}
	for _, e := range edits {
		intended[proof.Change{Document: r.findDocument(e), Path: e.Path()}] = true
	}

	for _, change := range r.before.ListChanges(after) {
		if !intended[change] {
			others = append(others, change.String())
		}
	}
	return others
}

// checkValues returns an error unless each edit sets its field to the proposed value, within the limit.
func (r *prover) checkValues(after *proof.Draft, edits []edit) error {
	for _, e := range slices.Backward(edits) {
		fields := after.ListFields(r.findDocument(e))
		measure := func(f Field) int64 {
			q, _ := resource.ParseQuantity(fields[e.resources+"."+string(f)].Text) // 0 if it is not set
			return f.measure(q)
		}

		if measure(e.Field) != e.proposed {
			return fmt.Errorf("replacing the literal does not set the field to %s", e.Proposed)
		}

		request := measure(MemoryRequest)
		limit := measure(MemoryLimit)
		if !e.Field.isCPU() && limit > 0 && request > limit {
			return fmt.Errorf("the request %s would exceed the limit %s; change both", e.Field.Format(request), e.Field.Format(limit))
		}
	}
	return nil
}
