package compare

import (
	"cmp"
	"context"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cmd/writ/internal/source/fetch"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// Why a finding counts as new.
const (
	noteUnbuilt    = "the base has this too, but the change touches what cannot be built"
	noteUnchecked  = "the base has this too, but it keeps the changed files from being checked"
	noteDoubted    = "the base has this too, and its entry point comes from a chart with only default values; state the values under repository.charts in " + render.ProjectFile
	noteSetup      = "the base has this too, but it keeps everything that needs it from being checked"
	noteUnfollowed = "an error because the base could build it; if that is intended, ignore " + lang.CodeNotFollowed + " under lint.ignore"
	noteLostTarget = "the base has the target, and the change removes it"
)

// CheckSources checks the working tree, and the commit at which HEAD has branched off o.Base.
// It returns the findings that only the working tree has. o.Check is required.
func CheckSources(ctx context.Context, c project.Config, o Sources) (*check.Report, error) {
	// The reports have all errors and warnings.
	c.Mode = project.SkipChecks
	c.Warn = nil
	o.isCheck = true

	dir, _, err := project.SplitPath(c.Path)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(dir); err != nil {
		return nil, lang.Failure(diag.Position{}, dir, err)
	}

	name := o.Base
	o.Base = git.FindMergeBase(ctx, dir, name)

	x, err := openChange(ctx, c, o)
	if err != nil {
		return nil, err
	}

	x.report.Base = name
	return x.report, nil
}

// subtractBase returns the head's report without the findings of the base.
func (x *change) subtractBase() *check.Report {
	report := x.head.mergeReports()
	touched := x.indexTouchedFailures()
	retired := x.indexRetiredFiles()

	report.Subtract(check.Baseline{
		Name: x.sources.Base, Report: x.base.mergeReports(),
		Old: x.describeSide(x.base), New: x.describeSide(x.head),
		Renew:  func(f check.Finding) string { return x.findRenewal(f, touched) },
		Excuse: func(f check.Finding) bool { return retired[x.head.nameFile(f.Pos.File)] },
	})

	for i, f := range report.Findings {
		if slices.Contains(f.Notes, diag.Note{Text: noteDoubted}) {
			report.Findings[i].Severity = check.Warning
			report.Findings[i].Cause = diag.NotChecked
		}
	}
	return report
}

// mergeReports returns the findings of all projects, and of the downloads.
func (s *side) mergeReports() *check.Report {
	merged := &check.Report{}
	for _, m := range s.listMembers() {
		if m.report != nil {
			merged.Add(m.report)
		}
	}

	fetch.ReportFailures(merged, s.unfetched, len(s.config.Only) > 0)
	return merged
}

// nameFile turns the file of a finding into a path of the review.
func (s *side) nameFile(file string) string {
	if name, isKnown := s.names[file]; isKnown || file == "" {
		return name
	}

	s.names[file] = file // the position of a missing file is the same on both sides
	if absolute, err := filepath.Abs(file); err == nil && s.contains(absolute) {
		s.names[file] = s.relativize(absolute)
	}
	return s.names[file]
}

// contains reports whether an absolute path exists in the side's repository.
func (s *side) contains(file string) bool {
	_, err := os.Lstat(file)
	return err == nil && lang.IsWithin(filepath.ToSlash(string(s.boundary)), filepath.ToSlash(file))
}

func (x *change) describeSide(s *side) check.Revision {
	undeployed := map[string]bool{}
	for _, c := range x.projects {
		m := c.next
		if s == x.base {
			m = c.old
		}

		for _, b := range m.builds {
			if b.Bundle == nil {
				continue
			}

			isUndeployed := c.isLoose(b) || b.Role != project.Deployable
			for _, d := range b.Bundle.Documents {
				key := d.Object.Key().String()
				wasUndeployed, isKnown := undeployed[key]
				undeployed[key] = isUndeployed && (wasUndeployed || !isKnown)
			}
		}
	}

	return check.Revision{
		NameFile: s.nameFile,
		HasFile:  func(name string) bool { return s.contains(s.resolve(name)) },
		Deploys:  func(object string) bool { return !undeployed[object] },
	}
}

// failUnfollowed makes an error of the warning about an entry point or a chart that the base could
// build and the head cannot. A misspelt source looks like a source elsewhere, and a misspelt
// value like a value that is supplied elsewhere.
func (x *change) failUnfollowed(report *check.Report) {
	entryPoints := map[string]bool{}
	charts := map[string]bool{}
	for _, c := range x.projects {
		for _, b := range c.withheld {
			switch {
			case b.Failed || b.Role != project.Deployable:
			case !b.EntryPoint.IsZero():
				entryPoints[b.EntryPoint.Key().String()] = true
			case b.Language == render.Helm:
				charts[path.Join(c.old.dir, b.Target.Entry)] = true
			}
		}
	}

	for i, f := range report.Findings {
		isLost := entryPoints[f.Object] || (f.Object == "" && lookUpAbove(charts, cmp.Or(x.head.nameFile(f.Pos.File), ".")))
		if f.Code == lang.CodeNotFollowed && isLost {
			report.Findings[i].Severity = check.Error
			report.Findings[i].Notes = append(slices.Clip(f.Notes), diag.Note{Text: noteUnfollowed})
		}
	}
}

// failLostTargets makes a warning of each new note whose target the change removes. The
// repository has defined that target, so nothing suggests that it exists elsewhere.
func (x *change) failLostTargets(report *check.Report) {
	if len(report.Unresolved) == 0 {
		return
	}

	lost := map[[2]string]bool{}
	for _, pair := range x.pairs {
		if pair.Old == nil || pair.New == nil {
			continue
		}
		for _, r := range check.FindBrokenReferences(pair.Old.Documents, pair.New.Documents) {
			lost[[2]string{r.Referrer.String(), r.Path}] = r.LostTarget
		}
	}

	promoted := &check.Report{}
	report.Unresolved = slices.DeleteFunc(report.Unresolved, func(f check.Finding) bool {
		if !lost[[2]string{f.Object, f.Path}] {
			return false
		}

		f.Severity = check.Warning
		f.Notes = append(slices.Clip(f.Notes), diag.Note{Text: noteLostTarget})
		promoted.Findings = append(promoted.Findings, f)
		return true
	})
	report.Add(promoted)
}

// fileCodes are the codes whose messages name files, charts and settings, and quote no source.
var fileCodes = []string{"LANG001", "LANG002", "PROJECT", "UnreadFile", lockfile.Code, lang.CodeNotFollowed}

// convertFindings returns the new findings for a review. A message is left out if it may quote
// a secret: it is about a Secret, about a source that was not parsed, or comes from a tool.
func (x *change) convertFindings(report *check.Report, userDir string) (findings []review.Finding) {
	for _, f := range report.Findings {
		converted := review.Finding{
			Severity: string(f.Severity), Code: f.Code, Pos: f.Pos, Object: f.Object, Path: f.Path,
			Environments: f.Environments, IsLimit: f.IsLimit(),
		}
		if f.Pos.File != "" {
			converted.Pos.File = path.Join(userDir, x.head.nameFile(f.Pos.File))
		}

		isAboutFile := slices.Contains(fileCodes, f.Code)
		isAboutObject := f.Object != "" && f.Code != codeToolFailed && !strings.HasPrefix(strings.ToLower(f.Object), "secr")
		if isAboutFile || isAboutObject {
			converted.Message = f.Message
		}
		findings = append(findings, converted)
	}
	return findings
}
