package test

import (
	"context"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// checkRejections verifies each rejectedBy for all documents that it selects.
func (r *runner) checkRejections(ctx context.Context, c *testCase, b *render.Bundle) (problems diag.List) {
	if !slices.ContainsFunc(c.spec.expect, func(e expectation) bool { return e.rejectedBy != nil }) {
		return nil
	}
	p := c.suite.project
	for _, name := range p.Policies {
		file, _ := p.opened.LocatePolicy(name) // FindViolations reports the error
		r.note(p.module.dir, []lang.Read{{File: path.Join(p.below, file)}})
	}
	violations, err := p.opened.FindViolations(ctx, b)
	if err != nil {
		return c.placed(err)
	}
	for _, e := range c.spec.expect {
		for _, d := range b.Documents {
			if e.rejectedBy == nil || !e.selects(d) {
				continue
			}
			if p := violations.CheckRejected(e.rejectedBy.Text, d.Object.Key()); p != nil {
				problems = append(problems, c.problem("TEST006", e.rejectedBy.Pos, p.Hint, "%s", p.Message)...)
			}
		}
	}
	return slices.CompactFunc(problems, func(a, b diag.Diagnostic) bool { return a.Pos == b.Pos && a.Message == b.Message })
}
