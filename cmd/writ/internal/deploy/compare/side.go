package compare

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/cmd/writ/internal/source/fetch"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// CheckImageSuffix stands for the digest of each built image in a check, so that a policy which
// requires digests passes.
const CheckImageSuffix = "@sha256:0000000000000000000000000000000000000000000000000000000000000000"

// side is the base or the head of a review.
type side struct {
	checkout *checkout // nil for the working tree
	config   project.Config
	// dir is the absolute path of the directory under review. All other paths of a review
	// are relative to it.
	dir      string
	boundary render.Boundary
	// top is nil if the project does not exist, or cannot be opened.
	top      *project.Project
	members  map[string]*member       // by directory
	listings map[string][]fs.DirEntry // caches findAbove
	names    map[string]string        // caches nameFile
	// unfetched has the failures of downloads.
	unfetched diag.List
}

// member is one project of a side.
type member struct {
	side   *side
	dir    string
	result *project.Result // nil if it cannot be loaded at all
	builds []project.Build
	// errors are by environment, with "" for all. missing has those about packages that
	// the revision needs and the working tree lacks.
	errors  map[string]diag.List
	missing diag.List
	// warnings include the errors of what nothing deploys on this side.
	warnings diag.List
	// errorFiles maps the position of each error to a path of the review.
	errorFiles map[diag.Position]string
	// report has the findings of writ check, if they were requested. isUnchecked means that
	// they only say why the project cannot be checked.
	report      *check.Report
	isUnchecked bool
	// isInScope is nil unless a typed path filters the review. It takes an absolute path.
	isInScope func(file string) bool
}

// openSide checks out a revision, unless it is empty.
func openSide(ctx context.Context, write revisionWriter, revision string, c project.Config) (s *side, err error) {
	s = &side{config: c, members: map[string]*member{}, listings: map[string][]fs.DirEntry{}, names: map[string]string{}}
	if revision != "" {
		if s.checkout, err = checkOut(ctx, write, revision, c); err != nil {
			return nil, err
		}
		s.config = s.checkout.config
	}

	dir, _, err := project.SplitPath(s.config.Path)
	if err != nil {
		return nil, err
	}
	if p, err := project.Open(s.config); err == nil && s.exists() { // loading reports the error
		s.top = p
	}
	s.dir, err = filepath.Abs(dir)
	s.boundary = render.FindBoundary(s.dir)
	return s, err
}

func (s *side) exists() bool { return s.checkout == nil || s.checkout.exists }

func (s *side) findNested() []string {
	if s.top == nil {
		return nil
	}
	return s.top.FindNested()
}

// loadMembers renders the projects and, if o is set, checks them. With keepGoing, their errors
// are only recorded.
func (s *side) loadMembers(ctx context.Context, nested []string, keepGoing bool, o *project.ReportOptions) error {
	if !s.exists() {
		return nil
	}

	members := []project.Member{{Dir: ".", Config: s.config}}
	if s.top != nil {
		members = s.top.ListMembers(s.config, nested)
	}

	for _, found := range members {
		m := &member{side: s, dir: found.Dir, errors: map[string]diag.List{}, errorFiles: map[diag.Position]string{}}
		s.members[m.dir] = m

		err := m.load(ctx, found, keepGoing, o)
		_, isUsage := errors.AsType[project.ConfigError](err)
		switch {
		case err == nil:
		case !keepGoing || ctx.Err() != nil || (isUsage && s.checkout == nil):
			return cmp.Or(ctx.Err(), s.locateError(err))
		default:
			m.recordErrors("", diag.From(err))
		}
	}
	return nil
}

// load holds back errors and warnings until the result shows which of them are in scope.
func (m *member) load(ctx context.Context, found project.Member, keepGoing bool, o *project.ReportOptions) (err error) {
	errs := map[string]diag.List{}
	var warnings diag.List

	found.Config.DefaultToAll = true
	if keepGoing {
		found.Config.OnError = func(environment string, list diag.List) { errs[environment] = append(errs[environment], list...) }
		found.Config.Warn = func(list diag.List) { warnings = append(warnings, list...) }
	}

	if o != nil {
		if err := m.audit(ctx, found, *o); err != nil {
			return err
		}
	}
	if m.result == nil {
		clear(errs)
		warnings = nil
		if m.result, err = loadProject(ctx, found.Config); err != nil {
			m.result = nil
		}
	}

	m.builds = m.result.ListBuilds()
	if m.result != nil && len(found.Config.Only) > 0 {
		m.isInScope = m.result.NewScopeFilter()
	}
	for environment, list := range errs {
		m.recordErrors(environment, m.selectInScope(list))
	}
	m.recordWarnings(m.selectInScope(warnings))
	return err
}

// audit sets the report, and the result if one pass gives both. A check has other placeholders
// for built images than a review shows.
func (m *member) audit(ctx context.Context, found project.Member, o project.ReportOptions) error {
	p, err := project.Open(found.Config)
	needsOwnPass := err == nil && len(p.File.Images) > 0 && found.Config.ImageSuffix != CheckImageSuffix
	if needsOwnPass {
		found.Config.ImageSuffix = CheckImageSuffix
		found.Config.Mode = project.SkipChecks
		found.Config.OnError = func(string, diag.List) {} // the report has them
		found.Config.Warn = nil
	}

	result, report, err := found.Audit(ctx, o)
	if errs, isFinding := errors.AsType[diag.List](err); isFinding {
		result = nil
		report = &check.Report{}
		report.Fail(errs)
	} else if err != nil {
		return err
	}

	m.report = report
	m.isUnchecked = result == nil && len(report.Documents) == 0
	if !needsOwnPass {
		m.result = result
	}
	return nil
}

func (s *side) locateError(err error) error {
	if s.checkout == nil {
		return err
	}
	return s.checkout.locateError(err)
}

func (m *member) recordErrors(environment string, errs diag.List) {
	for _, d := range errs {
		d = fetch.ExplainFailure(d, m.side.unfetched)
		located := diag.From(m.side.locateError(diag.List{d}))
		m.errors[environment] = append(m.errors[environment], located...)
		m.errorFiles[located[0].Pos] = m.side.nameFile(d.Pos.File)
		if located[0].Hint != d.Hint {
			m.missing = append(m.missing, located...)
		}
	}
}

func (m *member) recordWarnings(warnings diag.List) {
	m.warnings = append(m.warnings, diag.From(m.side.locateError(warnings.Err()))...)
	if warn := m.side.config.Warn; warn != nil && len(warnings) > 0 {
		warn(warnings)
	}
}

// listErrors returns the errors of all environments.
func (m *member) listErrors() (all diag.List) {
	for _, name := range slices.Sorted(maps.Keys(m.errors)) {
		all = append(all, m.errors[name]...)
	}
	return all
}

// isBroken reports whether the project exists, and nothing is known of its documents.
func (m *member) isBroken() bool { return m.result == nil && len(m.errors) > 0 }

// listMembers returns them in the order of their directories.
func (s *side) listMembers() (all []*member) {
	for _, dir := range slices.Sorted(maps.Keys(s.members)) {
		all = append(all, s.members[dir])
	}
	return all
}

// findMember returns an empty member if the side has no project in dir.
func (s *side) findMember(dir string) *member {
	return cmp.Or(s.members[dir], &member{side: s, dir: dir})
}

// listErrors returns the errors of all projects.
func (s *side) listErrors() (all diag.List) {
	for _, m := range s.listMembers() {
		all = append(all, m.listErrors()...)
	}
	return all
}

// relativize turns an absolute path into one of the review.
func (s *side) relativize(file string) string {
	name, _ := filepath.Rel(s.dir, file) // both are absolute
	return filepath.ToSlash(name)
}

// resolve is the inverse of relativize.
func (s *side) resolve(name string) string { return filepath.Join(s.dir, filepath.FromSlash(name)) }

// ignores reports whether the project of a file, or one above it, ignores a rule for it.
func (s *side) ignores(rule, name string) bool {
	for dir, m := range s.members {
		below, _ := filepath.Rel(dir, name) // both are relative
		if m.result != nil && filepath.IsLocal(below) && m.result.Project.Ignores(rule, filepath.ToSlash(below)) {
			return true
		}
	}
	return false
}

// relocate makes a position in a member's module relative to the top project's module.
func (m *member) relocate(pos diag.Position) diag.Position {
	if m.result == nil || pos.File == "" || lang.IsLibrary(pos.File) {
		return pos
	}

	prefix, _ := filepath.Rel(m.side.top.Root, m.result.Project.Root) // both are absolute
	pos.File = path.Join(filepath.ToSlash(prefix), pos.File)
	return pos
}

// isVacant reports whether the directory has no programs, or does not exist.
func (m *member) isVacant() bool {
	return len(m.builds) == 0 && len(m.errors) == 0 && len(m.result.ListDelegated()) == 0
}
