package project

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/unread"
	"github.com/writ-dev/writ/render/locate"
)

// ReportOptions configure [ReportPaths].
type ReportOptions struct {
	// Paths replace Config.Path, which is used only if there are none and Changed is false.
	Paths []string
	// Changed says that Paths are the files of a commit: those that are neither
	// manifests nor part of a project are skipped, and they need not exist.
	Changed bool
	// TargetOf and Once are the arguments of [Project.Report].
	TargetOf func(render.Environment) (check.Target, error)
	Once     bool
	// InferTarget gives the environments that Flux or Argo CD deploy the target kube.
	InferTarget bool
	// Compile, if set, returns the errors of compiling a release for Kubernetes. It is
	// called for whole environments of that target that pass the other checks.
	Compile func(b *render.Bundle, release string) diag.List
	// Inspect, if set, receives what was loaded. The caller then explains findings when it
	// needs to: the report has neither provenance nor edits.
	Inspect func(*Result)
	// Quick leaves out Compile, and the warnings about files that nothing reads.
	Quick bool
	// Cache may be nil.
	Cache *check.Cache
}

// ReportPaths runs [Project.Report] for several paths and merges the reports.
//
// If there are several paths, or Changed is set, a file stands for the project or
// programs that read it, and each of these is checked once. Other manifests are
// checked together with the ones named in the same directory.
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
// it, or the manifest itself. It returns none for a file that is no source.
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
	p, err := Open(c)
	if err != nil {
		return nil, err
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
	return p.report(ctx, o)
}
