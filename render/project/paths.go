package project

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/unread"
)

// ReportOptions configure [ReportPaths].
type ReportOptions struct {
	// Paths lists the paths to check. [Config.Path] is used only if Paths is empty and
	// Changed is false.
	Paths []string
	// Changed indicates that Paths are the files changed by a commit. They need not
	// exist, and those that are neither manifests nor part of a project are skipped.
	Changed bool
	// TargetOf returns the type of cluster to validate an environment for. It is
	// required.
	TargetOf func(render.Environment) (check.Target, error)
	// Once is passed to [check.Report.Explain].
	Once bool
	// InferTarget sets the target to "kube" for environments that Flux or Argo CD
	// deploys; see [Result.IsForController].
	InferTarget bool
	// DefaultToKubernetes extends InferTarget to all documents that belong to no Writ project
	// and have none of Writ's kinds.
	DefaultToKubernetes bool
	// IsKnown, if set, selects the findings that need no provenance.
	IsKnown func(check.Finding) bool
	// Compile, if set, returns the errors of compiling a release for Kubernetes. It is
	// called for each environment with that target that is checked as a whole and
	// passes the other checks.
	Compile func(b *render.Bundle, release string) diag.List
	// Inspect, if set, is called with the loaded result. The report then has neither
	// provenance nor suggested edits; the caller can add them with
	// [check.Report.Explain].
	Inspect func(*Result)
	// ResolveUnits passes each path to [Resolve], so that a unit is checked with its project's settings.
	ResolveUnits bool
	// Quick skips Compile and the warnings about files that no program reads.
	Quick bool
	// Cache, if set, reuses the results of earlier checks.
	Cache *check.Cache

	loadsToo bool // set by Member.Audit
}

// ReportPaths runs [Project.Report] for several paths and merges the reports. In
// DIR/..., each nested writ.yaml is a project of its own.
//
// If there are several paths, or o.Changed is set, each file is resolved to the project
// or programs that read it, and each of those is checked once. A standalone manifest is
// checked together with the other listed manifests in its directory.
func ReportPaths(ctx context.Context, c Config, o ReportOptions) (*check.Report, error) {
	if len(o.Paths) <= 1 && !o.Changed {
		if len(o.Paths) == 1 && o.Paths[0] != "" {
			c.Path = o.Paths[0]
		}
		return reportSubject(ctx, c, subject{path: c.Path}, o)
	}
	merged := &check.Report{}
	seen := map[check.Document]bool{}
	// coveredBy has the subject that renders a file, or is a directory such as a nested module.
	coveredBy := map[string]int{}
	subjects, skipped := resolveSubjects(c, o.Paths, o.Changed)
	addWarnings(merged, skipped)
	reports := make([]check.Report, len(subjects))
	for i, s := range subjects {
		report, err := reportSubject(ctx, c, s, o)
		if errs, ok := errors.AsType[diag.List](err); ok {
			merged.Fail(errs)
			continue
		} else if err != nil {
			return nil, err
		}
		if dir, _, err := SplitPath(s.path); err == nil && len(s.files) == 0 {
			abs, _ := filepath.Abs(dir) // Open has succeeded
			coveredBy[locate.From(abs)(diag.Position{File: "."}).File] = i
		}
		for _, d := range report.Documents {
			coveredBy[d.Pos.File] = i
		}
		dropSeen(report, seen)
		reports[i] = *report
	}
	for i, report := range reports {
		report.Findings = slices.DeleteFunc(report.Findings, func(f check.Finding) bool {
			// One path may render what another leaves out. In a commit, it is still not deployed.
			by, isCovered := coveredBy[f.Pos.File]
			return !o.Changed && f.Code == unread.Code && isCovered && by != i
		})
		merged.Add(&report)
	}
	return merged, nil
}

// FindOwners returns the paths to check for a file: its project, the programs that read
// it, or the manifest itself. It returns nil if the file is not a source file.
func FindOwners(c Config, file string) (paths []string) {
	subjects, _ := resolveSubjects(c, []string{file}, true)
	for _, s := range subjects {
		paths = append(paths, s.path)
	}
	return paths
}

// dropSeen removes the documents that are in seen from a report, and adds the others to seen.
func dropSeen(report *check.Report, seen map[check.Document]bool) {
	report.Documents = slices.DeleteFunc(report.Documents, func(d check.Document) bool { return seen[d] })
	for _, d := range report.Documents {
		seen[d] = true
	}
}

func reportSubject(ctx context.Context, c Config, s subject, o ReportOptions) (*check.Report, error) {
	c.Path = s.path
	if o.ResolveUnits {
		resolved, err := resolveSubject(c, s)
		if err != nil {
			return nil, err
		}
		if resolved.Path != c.Path {
			c = resolved
			s = subject{}
		}
	}

	p, err := Open(c)
	if err != nil {
		return nil, err
	}
	if p.isTree() && o.Inspect == nil {
		return p.reportMembers(ctx, c, o)
	}

	p.optional = s.optional
	if len(s.files) > 0 {
		p.files, p.File.Entry, p.File.Units = s.files, ".", nil
		for _, name := range s.files {
			p.File.Units = append(p.File.Units, render.Unit{Name: name, Entry: name})
		}
		for i := range p.File.Environments {
			p.File.Environments[i].Units = nil
		}
	}
	_, report, err := p.report(ctx, o)
	return report, err
}

// resolveSubject leaves single manifests alone: no project reads them, or it would be the subject.
func resolveSubject(c Config, s subject) (Config, error) {
	if len(s.files) > 0 {
		return c, nil
	}

	c.Discover = true // as in the report, so that the units have the same names
	return Resolve(c, ToCheck)
}

// reportMembers checks each project of a tree with its own settings.
func (p *Project) reportMembers(ctx context.Context, c Config, o ReportOptions) (*check.Report, error) {
	nested := p.FindNested()
	merged := &check.Report{}
	uncovered := slices.Clone(c.Only[:min(len(c.Only), len(c.typed))]) // without the targets of links

	for _, m := range p.ListMembers(c, nested) {
		m.Config.member.mayBeEmpty = len(m.Config.member.nested) > 0
		r, report, err := m.report(ctx, o)
		uncovered = slices.DeleteFunc(uncovered, func(typed string) bool { return r != nil && r.coversPath(typed) })

		errs, isFinding := errors.AsType[diag.List](err)
		switch {
		case isFinding && len(nested) > 0:
			report = &check.Report{}
			report.Fail(errs)
		case err != nil:
			return nil, err
		}

		if len(nested) > 0 {
			m.placeFindings(report)
		}
		merged.Add(report)
	}

	if len(uncovered) > 0 && merged.Count(check.Error) == 0 {
		return reportTypedPaths(ctx, c, o)
	}
	return merged, nil
}

// reportTypedPaths checks the paths of a widened Config by themselves. It is for a path of which
// no program of the repository reads anything, and shows why that is so.
func reportTypedPaths(ctx context.Context, c Config, o ReportOptions) (*check.Report, error) {
	o.Paths = c.typed
	c.Only = nil
	return ReportPaths(ctx, c, o)
}

func (m Member) report(ctx context.Context, o ReportOptions) (*Result, *check.Report, error) {
	p, err := Open(m.Config)
	if err != nil {
		return nil, nil, err
	}

	r, report, err := p.report(ctx, o)
	if err != nil {
		return nil, nil, err
	}

	if err := p.checkDelegated(ctx, report); err != nil {
		return r, nil, err
	}
	if r != nil {
		r.filterReport(report)
	}
	return r, report, nil
}

// placeFindings gives each finding without a position the member's directory.
func (m Member) placeFindings(report *check.Report) {
	for i, f := range report.Findings {
		if f.Pos.File == "" {
			report.Findings[i].Pos = locate.From(m.Config.member.top.Dir)(diag.Position{File: m.Dir})
		}
	}
}

// Audit renders the member once, and returns both the result of [Load] and the findings of
// [Project.Report]. The result is nil if only a separate Load can tell why it fails. An error
// of type [diag.List] says that the project's settings keep it from being checked.
func (m Member) Audit(ctx context.Context, o ReportOptions) (*Result, *check.Report, error) {
	o.loadsToo = true
	return m.report(ctx, o)
}
