package compare

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// Why a changed file is not reviewed.
const (
	reasonUnread         = "no program that was rendered reads it"
	reasonUnbuilt        = "it belongs to a program that was not rendered on both sides"
	reasonInvalid        = "its program has an invalid object, which is not shown"
	reasonDefaults       = "its chart was rendered only with the default values"
	reasonParentDefaults = "it has no visible effect, but its entry point comes from a chart with only default values"
	reasonVarying        = "it has no visible effect, but may change a field that varies between runs"
)

// evidence records, for the files and directories of a review, whether a change would show.
type evidence struct {
	base, head *side
	// userDir is the reviewed directory as the user has named it, and scope the file or
	// directory in it whose changes need evidence.
	userDir, scope string
	// changed is sorted.
	changed []string
	// read and wasRead have the files of the compared programs in the head and in the base,
	// and settings what Writ reads itself.
	read, wasRead, settings map[string]bool
	// gaps has reasons that hold even if a file is read, and doubts those that hold otherwise.
	gaps, doubts map[string]string
	// realPaths caches findRealPath.
	realPaths map[string]string
}

func newEvidence(base, head *side, reviewed string, changed []string) *evidence {
	dir, entry, _ := project.SplitPath(reviewed) // it has been loaded
	file, _ := lang.SplitEntry(strings.TrimSuffix(entry, "..."))
	return &evidence{
		base: base, head: head, changed: changed, userDir: filepath.ToSlash(dir), scope: path.Clean(file),
		read: map[string]bool{}, wasRead: map[string]bool{}, settings: map[string]bool{},
		gaps: map[string]string{}, doubts: map[string]string{}, realPaths: map[string]string{},
	}
}

func (e *evidence) addProject(c *comparison) {
	e.addHiddenInputs(c)
	if c.isBroken || c.wasBroken {
		e.gaps[c.next.dir] = reasonUnbuilt
	}
	for _, b := range c.withheld {
		e.addUnbuilt(e.base, b)
	}
	for _, b := range c.partial {
		e.addReason(e.gaps, e.head, b.Files, reasonInvalid)
	}

	e.addUnfollowed(c.old, c.next)
	e.addUnfollowed(c.next, c.old)
	e.addMember(c.old, c.before, indexBuilds(c.after))
	e.addMember(c.next, c.after, indexBuilds(c.before))
}

func (e *evidence) addMember(m *member, compared []project.Build, others map[buildKey]project.Build) {
	if m.result == nil {
		return
	}
	for _, name := range e.resolveLinks(m.side, m.result.ListSettings()) {
		e.settings[name] = true
	}

	for _, b := range m.builds {
		if b.Failed {
			e.addUnbuilt(m.side, b)
		}
	}

	for _, b := range compared {
		for _, file := range b.Files {
			for _, name := range e.resolveLinks(m.side, []string{file}) {
				e.addRead(m, b, others[identifyBuild(b)], file, name)
			}
		}
	}
}

// addRead records that a build reads a file, which Git knows by name. other is the same
// build on the other side, or zero.
func (e *evidence) addRead(m *member, b, other project.Build, file, name string) {
	s := m.side
	if _, isChanged := slices.BinarySearch(e.changed, name); !isChanged {
		e.read[name] = true
		return
	}

	isIneffective := other.Bundle != nil && !showsEffect(other, b, file)
	switch {
	case hasOnlyDefaults(b) && (isIneffective || s.hasOtherValues(name)):
		e.doubts[name] = reasonDefaults
	case isIneffective && b.Language == render.Helm && m.descendsFromDefaults(b):
		e.doubts[name] = reasonParentDefaults
	case isIneffective && len(findVarying(b)) > 0:
		e.doubts[name] = reasonVarying
	case isIneffective && (s.dependsOnCluster(b, name) || e.findOpposite(s).dependsOnCluster(other, name)):
		e.doubts[name] = reasonClusterState
	case s == e.head:
		e.read[name] = true
	default:
		e.wasRead[name] = true
	}

	if reason := e.findBlindSpot(b, name); reason != "" {
		e.gaps[name] = reason
	}
}

func (e *evidence) findOpposite(s *side) *side {
	if s == e.head {
		return e.base
	}
	return e.head
}

// addUnfollowed records the sources of the entry points that change, and were not built.
func (e *evidence) addUnfollowed(m, other *member) {
	isKnown := map[string]bool{}
	for _, b := range other.builds {
		if !b.EntryPoint.IsZero() {
			isKnown[string(b.EntryPoint.JSON())] = true
		}
	}

	for _, b := range m.builds {
		if len(b.EntryFiles) > 0 && b.Role == project.Deployable && !isKnown[string(b.EntryPoint.JSON())] {
			reason := "what " + b.EntryPoint.Key().String() + " deploys was not built"
			if !b.Failed {
				reason += " with its plugin"
			}
			e.addReason(e.gaps, m.side, b.EntryFiles, reason)
		}
	}
}

// addUnbuilt lets other programs vouch for the files of one that nothing deploys.
func (e *evidence) addUnbuilt(s *side, b project.Build) {
	if b.Role == project.Deployable {
		e.addReason(e.gaps, s, b.Files, reasonUnbuilt)
	} else {
		e.addReason(e.doubts, s, b.Files, reasonUnbuilt)
	}
}

func (e *evidence) addReason(to map[string]string, s *side, files []string, reason string) {
	for _, name := range e.resolveLinks(s, files) {
		to[name] = reason
	}
}

// resolveLinks returns the names under which Git knows files: their own, those of the
// symlinks on their paths, and those that they lead to.
func (e *evidence) resolveLinks(s *side, files []string) (names []string) {
	top := e.findRealPath(s.dir)
	for _, file := range files {
		name := s.relativize(file)
		names = append(names, name)

		target, err := filepath.Rel(top, e.findRealPath(file))
		if err != nil || filepath.ToSlash(target) == name {
			continue
		}
		names = append(names, filepath.ToSlash(target))
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if _, err := os.Readlink(s.resolve(dir)); err == nil {
				names = append(names, dir)
			}
		}
	}
	return names
}

func (e *evidence) findRealPath(file string) string {
	if e.realPaths[file] == "" {
		target, _ := filepath.EvalSymlinks(file) // a failed program may name a missing file
		e.realPaths[file] = cmp.Or(target, file)
	}
	return e.realPaths[file]
}

// classifyFiles lists the changed files without evidence in a review: as not reviewed, as
// accepted by the head's writ.yaml, or as no configuration.
func (e *evidence) classifyFiles(r *review.Review) {
	for _, name := range e.changed {
		if !e.base.isInScope(name) && !e.head.isInScope(name) {
			continue
		}

		f := review.File{Path: path.Join(e.userDir, name), Reason: e.findReason(name)}
		switch {
		case f.Reason == "":
		case f.Reason == reasonUnread && !e.isConfiguration(name):
			r.OtherFiles = append(r.OtherFiles, f.Path)
		case e.head.ignores(render.CodeNotReviewed, name):
			r.Ignored = append(r.Ignored, f)
		default:
			if len(r.NotReviewed) < maxExplained {
				f.Reason += e.describeUser(name, f.Reason)
			}
			r.NotReviewed = append(r.NotReviewed, f)
		}
	}
}

func (e *evidence) isConfiguration(name string) bool {
	return e.base.isConfiguration(name) || e.head.isConfiguration(name) || e.isListedByUnread(name)
}

// findReason returns "" if a change of the file shows in the review, or is outside of it.
func (e *evidence) findReason(name string) string {
	isInPart := lang.IsWithin(cmp.Or(e.head.config.Part, "."), name)
	isInScope := name == e.scope || (e.scope == "." && filepath.IsLocal(name) && isInPart)

	// A failed program may read any file in its directory. At the top, that would be every file.
	mayBeInput := !isDocumentation(name) && (e.isConfiguration(name) || !e.isOnlyBelowTop(name))

	switch {
	case e.gaps[name] != "":
		return e.gaps[name]
	case e.read[name], e.wasRead[name] && e.head.hasRemoved(name):
		return lookUpAbove(e.gaps, name)
	case e.doubts[name] != "":
		return e.doubts[name]
	case mayBeInput && lookUpAbove(e.gaps, name) != "":
		return reasonUnbuilt
	case !isInScope || lookUpAbove(e.settings, name):
		return ""
	case mayBeInput && lookUpAbove(e.doubts, name) != "":
		return lookUpAbove(e.doubts, name)
	}
	return reasonUnread
}

// isOnlyBelowTop reports whether no directory above a file has a reason, apart from the top.
func (e *evidence) isOnlyBelowTop(name string) bool {
	for dir := path.Dir(name); dir != "." && path.Base(dir) != ".."; dir = path.Dir(dir) {
		if e.gaps[dir] != "" || e.doubts[dir] != "" {
			return false
		}
	}
	return true
}

// lookUpAbove returns the entry of a file, or of the nearest directory above it.
func lookUpAbove[T string | bool](entries map[string]T, name string) T {
	for {
		entry, ok := entries[name]
		if ok || name == "." || name == "/" || path.Base(name) == ".." {
			return entry
		}
		name = path.Dir(name)
	}
}

// DescribeUnreviewed returns an error for each file that is not reviewed.
func DescribeUnreviewed(r *review.Review) error {
	var errs diag.List
	for _, f := range r.NotReviewed {
		errs = append(errs, diag.Diagnostic{
			Code: render.CodeNotReviewed, Pos: diag.Position{File: f.Path}, Message: "has changed, but is not reviewed: " + f.Reason,
			Hint: "say in " + render.ProjectFile + " how it is deployed, under units or repository, or ignore " + render.CodeNotReviewed + " under lint.ignore",
		})
	}
	return errs.Err()
}
