package cue

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// codeCrash marks a panic of CUE.
const codeCrash = "CUE000"

func describeCrash(p lang.Program, cause any) diag.List {
	return diag.List{{
		Code:    codeCrash,
		Pos:     diag.Position{File: p.Entry},
		Message: fmt.Sprintf("the CUE evaluator failed: %v", cause),
		Hint:    "this is a bug in the evaluator; report it with this program",
	}}
}

func isCrash(err error) bool {
	return slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == codeCrash })
}

// explainCrash adds the program's own mistakes to a crash.
//
// After an error, CUE 0.17 may run a task that it has already freed. That depends on the
// order of evaluation, which differs when no values are shared. The crash stays in the
// result, since CUE refuses some valid fields without sharing.
func explainCrash(ctx context.Context, p lang.Program, crash error) error {
	_, _, err := evalOnce(ctx, p, reuse{}, false)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil || isCrash(err) {
		return crash
	}

	note := diag.From(crash)[0]
	note.Hint = "a mistake in the program can cause this; correct the other errors first"
	return append(diag.From(err), note)
}
