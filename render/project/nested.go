package project

import (
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/follow"
	"github.com/writ-dev/writ/render/internal/unread"
)

// Member is one project of a tree, DIR/....
type Member struct {
	// Dir is relative to the top of the tree, with slashes.
	Dir string
	// Config loads the units of its writ.yaml and all other programs below Dir, except
	// those of other members.
	Config Config
}

// membership is set in the Config of a Member.
type membership struct {
	// nested are the directories of the members below it, relative to its own.
	nested []string
	// mayBeEmpty accepts a member without programs.
	mayBeEmpty bool
	// top is the project of the whole tree.
	top *Project
	// results has the loaded members with entry points, by directory. All members share it.
	results map[string]*Result
}

// FindNested returns the directories below a DIR/... project that have a writ.yaml,
// relative to its own. It leaves out a directory of Flux or Argo CD entry points for other
// directories, unless that has units, environments or policies.
func (p *Project) FindNested() (dirs []string) {
	module := p.boundary.Sub(p.Root)
	for _, dir := range p.findInTree(render.ProjectFile) {
		name := path.Join(dir, render.ProjectFile)
		data, _ := lang.ReadSource(module, name) // opening that project reports the error
		if dir == p.subdir || p.isExcluded(dir) || unread.IsManifest(name, data) {
			continue
		}

		file, err := render.ParseProject(data)
		hasOwnRules := err != nil || len(file.Units)+len(file.Environments)+len(file.Policies) > 0 || file.Repository != nil
		if below := relativePath(p.subdir, dir); hasOwnRules || !p.deploysOutside(below) {
			dirs = append(dirs, below)
		}
	}
	return dirs
}

// ListMembers divides a DIR/... project at the nested directories, such as those of
// [Project.FindNested]. Each member gets those of the selected environments and inputs
// that it has, and need not have a program. Any other project is its own only member.
// c is the Config with which the project was opened.
//
// Load the members in order, one at a time: each leaves out what the entry points of those
// above it have built.
func (p *Project) ListMembers(c Config, nested []string) []Member {
	if !p.isTree() {
		return []Member{{Dir: ".", Config: c}}
	}

	// Only a project above can follow entry points that leave theirs, so it reads them too.
	excluded := slices.DeleteFunc(slices.Clone(nested), p.deploysOutside)

	var members []Member
	results := map[string]*Result{}
	for _, dir := range append([]string{"."}, slices.Sorted(slices.Values(nested))...) {
		m := Member{Dir: dir, Config: c}
		m.Config.Discover = true
		m.Config.member = &membership{nested: listBelow(dir, excluded), mayBeEmpty: true, top: p, results: results}
		if dir != "." {
			m.Config.Path = filepath.Join(p.Dir, dir, "...")
			m.Config.Entry = ""
		}

		info, err := p.boundary.Stat(filepath.Join(p.Dir, dir))
		if dir == "." || (err == nil && info.IsDir() && p.touchesScope(filepath.Join(p.Dir, dir))) {
			members = append(members, m)
		}
	}
	if len(members) == 1 {
		return members
	}

	members = distributeUnits(members, c.Units)
	members = distributeEnvironments(members, c.Environments)
	distributeInputs(members, c.Inputs)
	return members
}

var pathField = regexp.MustCompile(`\bpath"?: *["']?([\w./-]+)`)

// deploysOutside guesses whether the entry points below a subdirectory name other
// directories of the repository.
func (p *Project) deploysOutside(dir string) (found bool) {
	if p.Follow == nil {
		return false
	}

	top := filepath.Join(p.Dir, dir)
	files := p.boundary.Sub(top)
	_ = fs.WalkDir(files, ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() && name != "." && unread.IsAuxiliary(e.Name()) {
			return fs.SkipDir
		}
		if err != nil || !follow.MayNamePaths(files, name) { // loading reports what is unreadable
			return nil
		}

		data, _ := lang.ReadSource(files, name)
		for _, m := range pathField.FindAllSubmatch(lang.DecodeText(data), -1) {
			target := filepath.Join(string(p.boundary), string(m[1]))
			if _, err := p.boundary.Stat(target); err == nil && !locate.Within(top, target) && !locate.Within(target, top) {
				found = true
				return fs.SkipAll
			}
		}
		return nil
	})
	return found
}

// listBelow returns the names that are below dir, relative to it.
func listBelow(dir string, names []string) (below []string) {
	for _, name := range names {
		if name != dir && lang.IsWithin(dir, name) {
			below = append(below, relativePath(dir, name))
		}
	}
	return below
}

// distributeUnits keeps the members that patterns select. The units of a tree are named
// after their paths, and one inside a nested project stands for that project.
func distributeUnits(members []Member, patterns []string) (selected []Member) {
	if len(patterns) == 0 {
		return members
	}

	top := members[0]
	top.Config.Units = slices.Clone(patterns)
	for _, m := range members[1:] {
		entersMember := func(pattern string) bool {
			elements := strings.Split(pattern, "/")
			depth := min(len(elements), strings.Count(m.Dir, "/")+1)
			matches, _ := path.Match(path.Join(elements[:depth]...), m.Dir) // an invalid one matches nothing
			return matches
		}
		if !slices.ContainsFunc(patterns, entersMember) {
			continue
		}

		m.Config.Units = nil
		selected = append(selected, m)
		top.Config.Units = slices.DeleteFunc(top.Config.Units, func(pattern string) bool {
			return entersMember(pattern) && !hasUnit(top.Config, pattern)
		})
	}

	if len(top.Config.Units) > 0 {
		selected = slices.Insert(selected, 0, top)
	}
	return selected
}

func hasUnit(c Config, pattern string) bool {
	c.Select = render.Select{Units: []string{pattern}, Environments: []string{"all"}}
	p, err := Open(c)
	if err != nil {
		return false
	}

	targets, _ := p.ListTargets() // it fails if the pattern matches nothing
	return len(targets) > 0
}

// distributeEnvironments leaves out the members that have only other environments. If no
// member has one of the names, it changes nothing, so that loading reports the name.
func distributeEnvironments(members []Member, names []string) (selected []Member) {
	if len(names) == 0 || slices.Contains(names, "all") {
		return members
	}

	missing := slices.Clone(names)
	for _, m := range members {
		var known []string
		if p, err := Open(m.Config); err == nil { // loading reports the error
			known = p.File.EnvironmentNames()
		}

		missing = slices.DeleteFunc(missing, func(name string) bool { return slices.Contains(known, name) })
		m.Config.Environments = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !slices.Contains(known, name) })
		if len(known) == 0 || len(m.Config.Environments) > 0 {
			selected = append(selected, m)
		}
	}

	if len(missing) > 0 {
		return members
	}
	return selected
}

// distributeInputs takes from each member the inputs that only others declare.
func distributeInputs(members []Member, inputs map[string]string) {
	if len(inputs) == 0 {
		return
	}

	declared := make([][]string, len(members))
	for i, m := range members {
		declared[i] = listDeclaredInputs(m.Config)
	}

	anywhere := slices.Concat(declared...)
	for i := range members {
		own := maps.Clone(inputs)
		maps.DeleteFunc(own, func(name, _ string) bool {
			return slices.Contains(anywhere, name) && !slices.Contains(declared[i], name)
		})
		members[i].Config.Inputs = own
	}
}

// listDeclaredInputs returns the inputs that a project's programs may take. It leaves
// errors to the pass that renders them.
func listDeclaredInputs(c Config) (names []string) {
	p, err := Open(c)
	if err != nil {
		return nil
	}
	l, err := p.newLoader()
	if err != nil {
		return nil
	}
	defer l.close()

	var outliner frontend.Outliner
	for _, o := range l.listAllPrograms() {
		outline, err := outliner.Outline(o)
		if err != nil || outline.Any {
			return slices.Collect(maps.Keys(c.Inputs))
		}
		names = append(names, outline.Inputs...)
	}
	return names
}

// listNested returns the directories of the other members, relative to the module root.
func (p *Project) listNested() (dirs []string) {
	if p.member == nil {
		return nil
	}
	for _, dir := range p.member.nested {
		dirs = append(dirs, path.Join(p.subdir, dir))
	}
	return dirs
}

// mayBeEmpty reports whether the project's tree need not have a program. Discovery cannot find
// a remote chart, which may be the only unit in the tree.
func (l *loader) mayBeEmpty() bool {
	if l.member != nil {
		return l.member.mayBeEmpty
	}
	if !l.isDiscovering() {
		return false
	}

	for _, nested := range l.readIncludedProjects() {
		if len(nested.ListRemoteCharts()) > 0 {
			return true
		}
	}
	return len(l.remoteCharts) > 0
}

// readIncludedProjects returns the project files that a DIR/... entry passes over, by their
// directories in the module. A member has none, because nested projects are members too.
func (l *loader) readIncludedProjects() map[string]*render.Project {
	if l.included != nil || l.member != nil {
		return l.included
	}

	l.included = map[string]*render.Project{}
	for _, dir := range l.findInTree(render.ProjectFile) {
		name := path.Join(dir, render.ProjectFile)
		data, err := lang.ReadSource(l.root.FS(), name)
		if err != nil || dir == l.subdir { // loading the nested project reports its errors
			continue
		}

		l.reads = append(l.reads, lang.Read{File: name, SHA256: lang.Digest(data)})
		if nested, err := render.ParseProject(data); err == nil {
			l.included[dir] = nested
		}
	}
	return l.included
}

// listDeclaredUnits returns the units that writ.yaml names, if the project is a member
// that keeps them. Selected units are named after their paths instead.
func (p *Project) listDeclaredUnits() []render.Unit {
	if p.member == nil || p.Entry != "..." || len(p.Units) > 0 {
		return nil
	}
	if len(p.File.Units) == 0 && path.Clean(p.File.Entry) != "." {
		return []render.Unit{{Name: p.File.Entry, Entry: p.File.Entry}}
	}
	return slices.Clone(p.File.Units)
}
