// Package unread finds the files and inputs of a project that reach no document and no test.
// It never evaluates a program or changes what is rendered.
package unread

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/split"
	"github.com/writ-dev/writ/render"
)

// Code is that of all findings. It is also a rule of writ lint, so that one entry
// under lint.ignore covers both commands.
const Code = "UnreadFile"

// Scope describes a search. All paths are relative to FS, the module root.
type Scope struct {
	FS fs.FS
	// Store, if set, keeps outlines between runs.
	Store split.Store
	// Dirs are searched recursively, except for other projects and programs.
	Dirs []string
	// Trees are the directories of DIR/... entries. In them, other projects and
	// programs are searched too.
	Trees []string
	// EnterModules searches the nested modules of Trees instead of reporting them.
	EnterModules bool
	// Programs are all those of the project, selected or not.
	Programs []render.Options
	// Reads are the files that evaluation has read.
	Reads []lang.Read
	// Exclude lists files and directories with another purpose.
	Exclude []string
	// ReportPolicies warns of the policy files that are not in Exclude.
	ReportPolicies bool
	// ReportValues warns of the unused values files of Programs outside of Trees too.
	ReportValues bool
	// ReportTools lists the charts and kustomizations outside of Trees too. Reads must then be
	// those of all programs.
	ReportTools bool
	// ReportSpareValues warns of the values files that lie beside no chart too. Reads must then
	// be those of all programs. Environments has the names of the project's environments.
	ReportSpareValues bool
	Environments      []string
	// IsPartial is set for a project with units, which can have patches. It reports whether
	// a manifest holds only parts of objects.
	IsPartial func(name string) bool
	// Settings are for the tests and other programs that the search comes across.
	Settings lang.Settings
	// IsSubmodule is optional. It is asked about the empty directories in Trees.
	IsSubmodule func(dir string) bool
}

// Inventory is what a search finds besides Scope.Programs.
type Inventory struct {
	// Programs are those in Scope.Trees, and those that Scope.ReportTools asks for.
	Programs []Program
	// Manifests are the files with API objects that no program or test reads.
	Manifests []string
	// Skipped has a warning for each file or directory that could not be searched,
	// and for unused policies, values files and patches.
	Skipped diag.List
}

// Search takes the inventory of a scope.
func Search(s Scope) Inventory {
	w := &walker{Scope: s, read: map[string]bool{}, digests: map[string]bool{}, entries: map[string][]render.Language{}, visited: map[string]bool{}, followed: map[string]bool{}, referenced: map[string]bool{}}
	for _, r := range s.Reads {
		w.read[r.File], w.digests[r.SHA256] = true, true
	}
	for _, o := range s.Programs {
		name, _ := lang.ResolveEntry(w.FS, o.Entry)
		w.entries[name] = append(w.entries[name], render.Language(o.Settings.Language))
	}
	for _, dir := range slices.Concat(s.Trees, s.Dirs) {
		w.walkDir(dir, true)
	}
	found := w.found
	if len(found.Programs)+len(found.Manifests)+len(found.Skipped)+len(w.extras) == 0 {
		return Inventory{Skipped: w.excluded}
	}
	w.outlinePrograms()
	for i, p := range found.Programs {
		found.Programs[i].Included = w.read[p.File]
	}
	found.Programs = slices.DeleteFunc(found.Programs, func(p Program) bool { return isBelowAny(w.Exclude, p.File) })
	isAccounted := func(name string) bool { return w.read[name] || isBelowAny(w.Exclude, name) }
	found.Manifests = slices.DeleteFunc(found.Manifests, func(name string) bool { return isAccounted(name) || isBelowAny(w.broken, name) })
	found.Skipped = slices.DeleteFunc(found.Skipped, func(d diag.Diagnostic) bool { return isAccounted(d.Pos.File) })
	extras := slices.DeleteFunc(w.extras, func(d diag.Diagnostic) bool {
		return w.referenced[d.Pos.File] || isBelowAny(w.Exclude, d.Pos.File) || isBelowAny(w.broken, d.Pos.File)
	})
	found.Skipped = slices.Concat(found.Skipped, w.excluded, extras)
	return found
}

// walker is the state of one search.
type walker struct {
	Scope
	read, digests map[string]bool // the names and contents of files that are read
	// entries are those of Programs, with their languages; "" is the detected one.
	entries           map[string][]render.Language
	visited, followed map[string]bool // directories, and the targets of symlinks
	// others are the tests and programs that are not in Programs.
	others []Program
	// broken are the entries that cannot be outlined, so what they read is unknown.
	broken []string
	// excluded has the warnings that hold even for what a program reads.
	excluded diag.List
	// extras is about values files and patches, which matter only if a program names
	// them. referenced has the files that one does name.
	extras     diag.List
	referenced map[string]bool
	found      Inventory
}

// auxiliaryDirs usually hold the manifests of tests.
var auxiliaryDirs = []string{"tests", "fixtures", "golden", "goldens"}

// IsAuxiliary reports whether a directory, by its name, holds no sources of a project.
func IsAuxiliary(name string) bool {
	return lang.IsSkippedDir(name) || strings.HasPrefix(name, "_") || strings.HasSuffix(name, lang.SnapshotsSuffix) || slices.Contains(auxiliaryDirs, name)
}

func hasAny(entries []fs.DirEntry, names ...string) bool {
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return slices.Contains(names, e.Name()) })
}

// isBelowAny reports whether name is one of the paths, or below one.
func isBelowAny(paths []string, name string) bool {
	return slices.ContainsFunc(paths, func(x string) bool { return name == x || strings.HasPrefix(name, x+"/") })
}

func (w *walker) isInTree(name string) bool {
	return slices.Contains(w.Trees, ".") || isBelowAny(w.Trees, name)
}

func (w *walker) walkDir(dir string, top bool) {
	if w.visited[dir] || !top && (IsAuxiliary(path.Base(dir)) || isBelowAny(w.Exclude, dir)) {
		return
	}
	entries, err := lang.ReadDir(w.FS, dir)
	if err != nil {
		w.found.Skipped = append(w.found.Skipped, DescribeUnreadable(dir, err))
		return
	}
	if len(entries) == 0 && w.isInTree(dir) && w.IsSubmodule != nil && w.IsSubmodule(dir) {
		w.excluded = append(w.excluded, newLimit(dir, "is a Git submodule that is not checked out, so its files are not rendered", "run 'git submodule update --init --recursive'"))
	}
	if !top && !w.mayEnter(dir, entries) {
		return
	}
	if w.ReportPolicies {
		w.addPolicies(dir, entries)
	}

	tools := listTools(w.FS, dir, entries)
	if !w.addPrograms(dir, tools, top) {
		w.addValuesOfUnit(dir, tools, entries)
		return
	}
	w.visited[dir] = true
	for _, e := range entries {
		switch name := path.Join(dir, e.Name()); {
		case hasLanguage(tools, render.Helm) && slices.Contains(chartDirs, e.Name()):
		case slices.ContainsFunc(tools, func(p Program) bool { return p.File == name }):
		case e.IsDir():
			w.walkDir(name, false)
		case hasLanguage(tools, render.Helm) && isValuesName(e.Name()):
			w.extras = append(w.extras, describeValues(name))
		case e.Type()&fs.ModeSymlink != 0:
			w.followLink(name)
		default:
			w.addFile(name)
		}
	}
}

// addValuesOfUnit records the values files beside a chart that the project file lists.
func (w *walker) addValuesOfUnit(dir string, tools []Program, entries []fs.DirEntry) {
	if !w.ReportValues || w.entries[dir] == nil || !hasLanguage(tools, render.Helm) {
		return
	}

	w.visited[dir] = true
	for _, e := range entries {
		if !e.IsDir() && isValuesName(e.Name()) {
			w.extras = append(w.extras, describeValues(path.Join(dir, e.Name())))
		}
	}
}

// mayEnter reports whether a subdirectory belongs to the search.
func (w *walker) mayEnter(dir string, entries []fs.DirEntry) bool {
	isModule := hasAny(entries, "cue.mod", "jsonnetfile.json")
	switch {
	case hasAny(entries, render.Manifest): // the output of writ render
		return false
	case !w.isInTree(dir):
		return !isModule && !hasAny(entries, render.ProjectFile, ".git")
	case isModule && !w.EnterModules && w.isCoveredByProjects(dir):
		return false
	case isModule && !w.EnterModules:
		w.found.Skipped = append(w.found.Skipped, newLimit(dir, "is a separate module, so its programs are not rendered", "pass it as a path of its own, with /... appended"))
		return false
	}
	return true
}

// addPrograms records the programs of dir, and reports whether to search its files.
func (w *walker) addPrograms(dir string, tools []Program, top bool) bool {
	detected, _ := render.Detect(w.FS, dir)
	isEntry := func(language render.Language) bool {
		return slices.Contains(w.entries[dir], language) || language == detected && slices.Contains(w.entries[dir], "")
	}
	programs := tools
	if detected == render.CUE || detected == render.Jsonnet {
		programs = append([]Program{{Entry: dir, File: dir, Language: detected}}, tools...)
	}
	if w.isInTree(dir) {
		for _, p := range programs {
			if !isEntry(p.Language) {
				w.others, w.found.Programs = append(w.others, p), append(w.found.Programs, p)
			}
		}
		return true
	}
	if len(programs) == 0 || programs[0].Language != render.Helm && (top || isEntry(detected)) {
		return true
	}

	w.others = append(w.others, programs[0])
	if w.ReportTools && w.entries[dir] == nil {
		w.found.Programs = append(w.found.Programs, tools...)
	}
	return false
}

// followLink searches what a symlink points to, unless the search gets there anyway.
func (w *walker) followLink(name string) {
	info, err := fs.Stat(w.FS, name)
	switch err = lang.WrapOutside(err); {
	case errors.Is(err, lang.ErrOutside) && MayBeSource(name):
		w.found.Skipped = append(w.found.Skipped, DescribeUnreadable(name, err))
	case err != nil || !info.IsDir():
		w.addFile(name)
	case w.isInTree(name):
		link, _ := fs.ReadLink(w.FS, name) // it was just resolved
		target := path.Join(path.Dir(name), link)
		isCycle := target == "." || isBelowAny([]string{target}, name)
		isSearched := w.isInTree(target) && !slices.ContainsFunc(strings.Split(target, "/"), IsAuxiliary)
		if !isCycle && !isSearched && !w.followed[target] {
			w.followed[target] = true
			w.walkDir(name, false)
		}
	}
}

// MayBeSource reports whether a symlink that cannot be followed may, by its name, lead
// to a manifest, a program or a directory of them.
func MayBeSource(name string) bool {
	base := path.Base(name)
	isText := slices.Contains([]string{".md", ".txt", ".sh"}, path.Ext(base)) || slices.Contains([]string{"LICENSE", "Makefile"}, base)
	return hasManifestName(base) || !isText && !IsAuxiliary(base)
}

func (w *walker) addFile(name string) {
	switch base := path.Base(name); {
	case lang.IsTest(name):
		w.others = append(w.others, Program{Entry: name, File: name})
	case path.Ext(base) == ".jsonnet":
		if w.isInTree(name) && base != render.JsonnetMain && !IsAuxiliary(base) && w.entries[name] == nil {
			p := Program{Entry: name, File: name, Language: render.Jsonnet}
			w.others, w.found.Programs = append(w.others, p), append(w.found.Programs, p)
		}
	case path.Ext(base) == ".tgz" && w.isInTree(name) && w.entries[name] == nil:
		if p, ok := readPackagedChart(w.FS, name); ok {
			w.found.Programs = append(w.found.Programs, p)
		}
	case !w.read[name] && hasManifestName(base):
		switch data, err := lang.ReadSource(w.FS, name); {
		case err != nil:
			w.found.Skipped = append(w.found.Skipped, DescribeUnreadable(name, err))
		case w.digests[lang.Digest(data)]: // it was read under another name, through a symlink
		case IsManifest(name, data):
			w.found.Manifests = append(w.found.Manifests, name)
		case IsBelowKustomization(w.FS, name) && isJSONPatch(name, data):
			w.extras = append(w.extras, newWarning(name, "looks like a JSON patch, but no kustomization lists it", "add it to patches, with a target"))
		case w.IsPartial != nil && base[0] != '.' && isJSONPatch(name, data):
			w.extras = append(w.extras, DescribeUnitPatch(name))
		case w.isInTree(name) && IsMalformed(name, data):
			w.found.Skipped = append(w.found.Skipped, newLimit(name, "looks like a manifest, but is a template or has a syntax error", "run 'writ check' on the file to see the error"))
		case w.ReportSpareValues:
			w.extras = append(w.extras, FindSpareValues(w.FS, name, w.Environments)...)
		}
	}
}

// outlinePrograms adds the files that are read only in another environment, by an
// unselected unit, by another program or by a test.
func (w *walker) outlinePrograms() {
	outliner := frontend.Outliner{Store: w.Store}
	add := func(o render.Options, self string) {
		outline, err := outliner.Outline(o)
		entry, _ := lang.ResolveEntry(w.FS, o.Entry)
		if err != nil {
			w.broken = append(w.broken, entry)
		}
		// Helm loads all files of a chart, but renders only those in chartDirs.
		isChart := slices.Contains(outline.Files, path.Join(entry, "Chart.yaml")) && slices.Contains(outline.Files, entry)
		for _, name := range outline.Files {
			isLoaded := isChart && (entry == "." || isBelowAny([]string{entry}, name)) && !slices.Contains(o.Settings.Helm.Values, name)
			if name != self && !isLoaded {
				w.read[name], w.referenced[name] = true, true
			}
		}
	}
	for _, o := range w.Programs {
		add(o, "")
	}
	for _, p := range w.others {
		o := render.Options{FS: w.FS, Entry: p.Entry, Settings: w.Settings}
		o.Settings.Language = string(p.Language)
		add(o, p.File)
	}
}
