package check

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/typo"
)

// Baseline is the report on an earlier revision, for [Report.Subtract].
type Baseline struct {
	// Name is the revision's name, such as a Git ref.
	Name   string
	Report *Report
	// Old and New describe the earlier and the current revision.
	Old, New Revision
	// Renew, if set, is called for each finding that the base has too. If it returns a
	// reason, the finding counts as new and gets the reason as a note.
	Renew func(Finding) string
	// Excuse, if set, is called for each other finding. If it returns true, the finding does
	// not count as new.
	Excuse func(Finding) bool
}

// Revision relates a report to the files that it is about. All fields are required.
type Revision struct {
	// NameFile maps the file of a position to a name that is the same in both revisions.
	NameFile func(file string) string
	// HasFile reports whether the revision has a file of such a name.
	HasFile func(name string) bool
	// Deploys reports whether an object reaches a cluster.
	Deploys func(object string) bool
}

// Subtract moves the findings that the base has too from r.Findings to r.Inherited, and
// removes the notes that the base has too.
//
// A finding is identified by its code, object, field and message, and not by its line or by
// indexes in lists. It keeps its identity if its object moves to another file, or is renamed
// within its file. Each finding of the base accounts for one of r, so a second mistake of the
// same kind is new. So is a warning that becomes an error, and a finding whose object is
// deployed for the first time.
func (r *Report) Subtract(b Baseline) {
	m := newMatcher(b, r)
	r.Base = b.Name
	r.Unresolved, _ = m.divide(b.Report.Unresolved, r.Unresolved)

	added, inherited := m.divide(b.Report.Findings, r.Findings)
	r.Findings = nil
	for _, f := range added {
		if b.Excuse != nil && b.Excuse(f) {
			r.Inherited = append(r.Inherited, f)
		} else {
			r.Findings = append(r.Findings, f)
		}
	}

	for _, f := range inherited {
		reason := ""
		if b.Renew != nil {
			reason = b.Renew(f)
		}

		if reason == "" {
			r.Inherited = append(r.Inherited, f)
		} else {
			f.Notes = append(slices.Clip(f.Notes), diag.Note{Text: reason})
			r.Findings = append(r.Findings, f)
		}
	}

	m.markInherited(r.Documents)
	r.tidy()
}

// Resembles returns a function that reports whether r has a finding with the same code, object
// and field as another. It is a quick test of whether [Report.Subtract] may remove that finding.
func (r *Report) Resembles() func(Finding) bool {
	summarize := func(f Finding) [3]string {
		return [3]string{f.Code, typo.TrimHash(f.Object), listIndex.ReplaceAllString(f.Path, "")}
	}

	known := map[[3]string]bool{}
	for _, f := range r.Findings {
		known[summarize(f)] = true
	}
	return func(f Finding) bool { return known[summarize(f)] }
}

// reportSide is a revision with the places of its documents.
type reportSide struct {
	Revision
	// files has the files that define each object.
	files        map[string][]string
	environments map[string]bool
}

func newReportSide(revision Revision, r *Report) reportSide {
	s := reportSide{Revision: revision, files: map[string][]string{}, environments: map[string]bool{}}
	for _, d := range r.Documents {
		object := typo.TrimHash(d.Object)
		if file := s.NameFile(d.Pos.File); !slices.Contains(s.files[object], file) {
			s.files[object] = append(s.files[object], file)
		}
		s.environments[d.Environment] = true
	}

	for _, f := range r.Findings {
		for _, name := range f.Environments {
			s.environments[name] = true
		}
	}
	return s
}

// occurrence is a finding in one environment.
type occurrence struct {
	identity
	// index is the finding's place in its list.
	index       int
	environment string
	object      string
	file        string
	rank        int
	isDeployed  bool
	isMatched   bool
}

// identity is the part of an occurrence that never changes.
type identity struct{ code, kind, path, message, environment string }

type matcher struct {
	old, next reportSide
	base      *Report
}

func newMatcher(b Baseline, r *Report) matcher {
	return matcher{old: newReportSide(b.Old, b.Report), next: newReportSide(b.New, r), base: b.Report}
}

// divide returns the findings of next that are new in some environment, and the other findings.
func (m matcher) divide(old, next []Finding) (added, inherited []Finding) {
	candidates := map[identity][]*occurrence{}
	for _, o := range m.listOccurrences(m.old, old) {
		candidates[o.identity] = append(candidates[o.identity], o)
	}

	occurrences := m.listOccurrences(m.next, next)
	for _, isSame := range []func(old, next *occurrence) bool{m.hasStayed, m.hasMoved, m.isRenamed} {
		for _, o := range occurrences {
			for _, candidate := range candidates[o.identity] {
				isFree := !o.isMatched && !candidate.isMatched
				if isFree && candidate.accountsFor(o) && isSame(candidate, o) {
					o.isMatched = true
					candidate.isMatched = true
				}
			}
		}
	}

	unmatched := map[int][]string{}
	for _, o := range occurrences {
		if !o.isMatched {
			unmatched[o.index] = append(unmatched[o.index], o.environment)
		}
	}

	for i, f := range next {
		if unmatched[i] == nil {
			inherited = append(inherited, f)
			continue
		}
		if len(f.Environments) > 0 {
			f.Environments = unmatched[i]
		}
		added = append(added, f)
	}
	return added, inherited
}

func (m matcher) listOccurrences(s reportSide, findings []Finding) (all []*occurrence) {
	for i, f := range findings {
		environments := f.Environments
		if len(environments) == 0 {
			environments = []string{""}
		}

		kind, _, _ := strings.Cut(f.Object, " ")
		for _, environment := range environments {
			id := identity{code: f.Code, kind: kind, path: listIndex.ReplaceAllString(f.Path, ""), message: normalizeMessage(f)}
			if m.old.environments[environment] && m.next.environments[environment] { // otherwise it may be renamed
				id.environment = environment
			}

			all = append(all, &occurrence{
				identity: id, index: i, environment: environment, object: typo.TrimHash(f.Object), file: s.NameFile(f.Pos.File),
				rank: rankFinding(f), isDeployed: s.Deploys(f.Object),
			})
		}
	}
	return all
}

func rankFinding(f Finding) int {
	switch {
	case f.Severity == Error:
		return 2
	case f.IsLimit():
		return 0
	}
	return 1
}

// accountsFor reports whether an occurrence of the base is at least as serious as a later one.
func (o *occurrence) accountsFor(later *occurrence) bool {
	return o.rank >= later.rank && (o.isDeployed || !later.isDeployed)
}

func (matcher) hasStayed(old, next *occurrence) bool {
	return old.object == next.object && old.file == next.file
}

// hasMoved does not accept a namesake in a file that stays, such as the copy for another cluster.
func (m matcher) hasMoved(old, next *occurrence) bool {
	if old.object != next.object {
		return false
	}

	isGone := !m.next.HasFile(old.file)
	isNew := !m.old.HasFile(next.file)
	if old.object == "" {
		return isGone && isNew
	}

	before := m.old.files[old.object]
	after := m.next.files[next.object]
	hasLeft := slices.Contains(before, old.file) && !slices.Contains(after, old.file)
	return isGone || hasLeft || (len(before) <= 1 && len(after) <= 1 && !m.mayHaveNamesakes(old, next))
}

// mayHaveNamesakes reports whether two files that exist on both sides may be the patches of
// different overlays, whose objects come from one base.
func (m matcher) mayHaveNamesakes(old, next *occurrence) bool {
	isPatch := func(file string) bool { return !slices.Contains(m.next.files[next.object], file) }
	return m.old.HasFile(next.file) && isPatch(old.file) && isPatch(next.file) && path.Dir(old.file) != path.Dir(next.file)
}

func (m matcher) isRenamed(old, next *occurrence) bool {
	isGone := len(m.old.files[old.object]) > 0 && !slices.Contains(m.next.files[old.object], old.file)
	return old.file == next.file && isGone && !slices.Contains(m.old.files[next.object], next.file)
}

// markInherited marks the unchecked documents that the base has too.
func (m matcher) markInherited(documents []Document) {
	unchecked := map[string]bool{}
	for _, d := range m.base.Documents {
		if !d.Checked {
			unchecked[d.Object] = true
		}
	}

	for i, d := range documents {
		documents[i].Inherited = !d.Checked && unchecked[d.Object]
	}
}

var (
	listIndex = regexp.MustCompile(`\[\d+\]`)
	// fileInText matches the name of a source file, with its directory and its line.
	fileInText = regexp.MustCompile(`[^\s"'(]+\.(ya?ml|json|cue|jsonnet|libsonnet|tpl)\b(:\d+)*|\bline \d+|, and \d+ others$`)
	hashInText = regexp.MustCompile(`-[245-9bcdfghkmt]{10}\b`)
	digits     = regexp.MustCompile(`\d+`)
)

// normalizeMessage removes the parts of a message that change when sources move, or when a
// version is raised.
func normalizeMessage(f Finding) string {
	if f.IsLimit() {
		return ""
	}

	message := fileInText.ReplaceAllString(f.Message, "")
	message = listIndex.ReplaceAllString(hashInText.ReplaceAllString(message, ""), "")
	if _, name, ok := strings.Cut(typo.TrimHash(f.Object), " "); ok {
		message = strings.ReplaceAll(message, " "+path.Base(name)+" ", " ")
	}

	if f.Severity == Warning && f.Code != CodeReference {
		return digits.ReplaceAllString(message, "#")
	}
	return message
}
