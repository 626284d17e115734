// Package bundler checks the packages that jsonnet-bundler (jb) has put into the
// directory vendor of a module: that all that jsonnetfile.json asks for is there,
// and that its content is what jsonnetfile.lock.json says. It changes and
// downloads nothing.
package bundler

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// The files of jsonnet-bundler, and where it puts packages.
const (
	FileName  = "jsonnetfile.json"
	LockName  = "jsonnetfile.lock.json"
	VendorDir = "vendor"
)

// Home is the directory, relative to a module's root, that the packages of a program
// are for: the nearest one, at or above that of the program, that has a
// jsonnetfile.json, or else the root.
func Home(program string, exists func(name string) bool) string {
	for dir := path.Dir(program); dir != "."; dir = path.Dir(dir) {
		if exists(path.Join(dir, FileName)) {
			return dir
		}
	}
	return "."
}

// Homes are the directories of a module whose packages some programs may import,
// among them the root. What exists is asked once for each name.
func Homes(programs []string, exists func(name string) bool) []string {
	known := map[string]bool{}
	all := []string{"."}
	for _, p := range programs {
		home := Home(p, func(name string) bool {
			is, ok := known[name]
			if !ok {
				is = exists(name)
				known[name] = is
			}
			return is
		})
		if !slices.Contains(all, home) {
			all = append(all, home)
		}
	}
	return all
}

// Verified is what a check found. Reads is all that it depends on.
type Verified struct {
	Reads []lang.Read
	// Warnings are of what jb decides silently: which of several versions that
	// packages ask for is there, and which of several packages has a short name.
	Warnings diag.List
}

// VerifyIn is Verify of a directory in a module, which its packages may link to.
func VerifyIn(module fs.FS, dir string) (Verified, error) {
	below, err := fs.Sub(module, dir)
	if err != nil {
		return Verified{}, err
	}
	v, err := Verify(below)
	if dir == "." {
		return v, err
	}
	for i := range v.Reads {
		v.Reads[i].File = dir + "/" + v.Reads[i].File
	}
	problems := diag.From(err)
	for _, l := range []diag.List{v.Warnings, problems} {
		for i := range l {
			l[i].Pos.File = path.Join(dir, l[i].Pos.File)
			for n := range l[i].Notes {
				l[i].Notes[n].Pos.File = path.Join(dir, l[i].Notes[n].Pos.File)
			}
		}
	}
	return v, problems.Err()
}

// Verify checks the module at the root of module. A module without a
// jsonnetfile.json, or without any package, has nothing to check. Errors are a
// diag.List.
func Verify(module fs.FS) (Verified, error) {
	v := verifier{fs: module, reader: lang.NewReader(lang.Program{FS: module}), read: map[string]lang.Read{}}
	v.verify()
	for _, r := range v.reader.Reads() {
		v.read[r.File] = r
	}
	out := Verified{Warnings: v.warnings}
	for _, r := range v.read {
		out.Reads = append(out.Reads, r)
	}
	slices.SortFunc(out.Reads, func(a, b lang.Read) int { return strings.Compare(a.File, b.File) })
	_ = out.Warnings.Err() // sorts
	return out, v.problems.Err()
}

type verifier struct {
	fs     fs.FS
	reader *lang.Reader
	read   map[string]lang.Read
	files  int
	bytes  int64

	problems, warnings diag.List
}

const install = "run jb install (or writ fetch)"

func (v *verifier) fail(pos diag.Position, code, hint, format string, args ...any) {
	v.problems = append(v.problems, diag.Diagnostic{Code: code, Pos: pos, Message: fmt.Sprintf(format, args...), Hint: hint})
}

// failUninstalled is fail for a problem that jb install fixes.
func (v *verifier) failUninstalled(pos diag.Position, code, hint, format string, args ...any) {
	v.fail(pos, code, hint, format, args...)
	v.problems[len(v.problems)-1].Cause = diag.NotInstalled
}

// file reads a jsonnetfile, and tells whether there is one.
func (v *verifier) file(name string) (File, bool) {
	data, err := v.reader.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return File{}, false
	}
	if err != nil {
		v.problems = append(v.problems, lang.Failure(diag.Position{}, name, err)...)
		return File{}, false
	}
	f, err := Parse(name, data)
	v.problems = append(v.problems, diag.From(err)...)
	return f, err == nil
}

func (v *verifier) verify() {
	wanted, ok := v.file(FileName)
	if !ok || len(wanted.Dependencies) == 0 {
		return
	}
	if installed, _ := Installed(v.reader, "."); !installed {
		return
	}
	lock, ok := v.file(LockName)
	if len(v.problems) > 0 {
		return
	}
	if !ok {
		v.failUninstalled(diag.Position{File: FileName}, "VENDOR003", install+" and commit the lock file", "%s is missing, so the packages in %s cannot be verified", LockName, VendorDir)
		return
	}
	locked, dirs := map[string]bool{}, make([]string, len(lock.Dependencies))
	for i, d := range lock.Dependencies {
		locked[d.Name] = true
		if dirs[i] = v.dir(d); !d.Local && dirs[i] == path.Join(VendorDir, d.Short) {
			locked[dirs[i]] = true // whoever asks for one of that name gets it
		}
	}
	// A package that is there and as locked says itself what it needs.
	requests := map[string][]Dependency{}
	v.require(wanted, "", locked)
	for i, d := range lock.Dependencies {
		if !v.vendored(d, dirs[i]) || d.Single || d.Name == "" {
			continue
		}
		if f, ok := v.file(path.Join(dirs[i], FileName)); ok {
			v.require(f, d.Name, locked)
			for _, need := range f.Dependencies {
				requests[need.Name] = append(requests[need.Name], need)
			}
		}
	}
	v.versions(wanted, requests)
	v.names(wanted, lock)
}

// Installed tells whether there are packages in a module at all. Where there are none,
// as in a library that was only checked out, a program that needs one does not find it.
// A directory vendor may be Go's, which has none; jb was told another one then.
func Installed(r *lang.Reader, home string) (installed, ofGo bool) {
	entries, err := r.ReadDir(path.Join(home, VendorDir))
	ofGo = slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == "modules.txt" })
	return err == nil && !ofGo, ofGo
}

// require checks that all that a package asks for is locked; by is "" for the
// module itself.
func (v *verifier) require(f File, by string, locked map[string]bool) {
	for _, d := range f.Dependencies {
		if d.Name == "" || locked[d.Name] || locked[path.Join(VendorDir, d.Short)] {
			continue
		}
		message := fmt.Sprintf("package %s is not in %s", d.Name, LockName)
		if by != "" {
			message += fmt.Sprintf("; %s needs it", by)
		}
		v.failUninstalled(d.Pos, "VENDOR003", install, "%s", message)
	}
}

// dir is where a package is. Before version 0.3, jb gave it a directory with its short
// name, which is a link now.
func (v *verifier) dir(d Dependency) string {
	whole := path.Join(VendorDir, d.Name)
	if _, err := v.reader.Stat(whole); !errors.Is(err, fs.ErrNotExist) {
		return whole
	}
	v.list(path.Dir(whole))
	entries, _ := v.reader.ReadDir(VendorDir)
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.IsDir() && e.Name() == d.Short }) {
		return path.Join(VendorDir, d.Short)
	}
	return whole
}

// vendored checks that a locked package is there, and what the lock says.
func (v *verifier) vendored(d Dependency, dir string) bool {
	if d.Name == "" {
		return true
	}
	info, err := v.reader.Stat(dir)
	v.list(path.Dir(dir))
	switch {
	case errors.Is(err, lang.ErrOutside): // as jb links to a local package
		v.fail(d.Pos, "LANG002", "make a common parent directory the module root: pass it with -J, or render it with --entry or an entry in its writ.yaml",
			"package %s in %s is a symlink that points outside the module", d.Name, VendorDir)
	case errors.Is(err, fs.ErrNotExist):
		v.failUninstalled(d.Pos, "VENDOR001", install, "package %s is not in %s", d.Name, VendorDir)
	case err != nil:
		v.problems = append(v.problems, lang.Failure(d.Pos, dir, err)...)
	case !info.IsDir():
		v.failUninstalled(d.Pos, "VENDOR001", install, "package %s is not a directory in %s", d.Name, VendorDir)
	case d.Local:
		return true
	case d.Sum == "":
		unknown := diag.Diagnostic{
			Code: "VENDOR004", Pos: d.Pos,
			Message: fmt.Sprintf("package %s has no checksum in %s, so it cannot be verified", d.Name, LockName),
			Hint:    install + ", which adds it",
			Cause:   diag.NotInstalled,
		}
		if dir != path.Join(VendorDir, d.Name) { // the first versions of jb wrote none
			v.warnings = append(v.warnings, unknown)
			return true
		}
		v.problems = append(v.problems, unknown)
	default:
		return v.same(d, dir)
	}
	return false
}

// same checks the content of a package. When jb installs one, it counts no further than
// to the first link that leads to no file, and then removes all links: so of a package
// that had such a link, the lock has the sum of its first files.
func (v *verifier) same(d Dependency, dir string) bool {
	sums, hasCRLF, err := v.findMatchingSums(dir, d.Sum)
	if err != nil {
		v.fail(d.Pos, "VENDOR005", "remove what is not part of the package", "read package %s: %v", d.Name, err)
		return false
	}
	all := len(sums) - 1
	if sums[all] == d.Sum {
		return true
	}
	if first := slices.Index(sums, d.Sum); first >= 0 {
		v.warnings = append(v.warnings, diag.Diagnostic{
			Code: "VENDOR008", Pos: d.Pos,
			Message: fmt.Sprintf("the checksum of package %s covers only the first %d of its %d files, so the others cannot be verified", d.Name, first, all),
			Hint:    "if files were added, run jb install; for a package with symlinks, jb's checksum is always partial",
		})
		return true
	}

	hint := "restore it with jb install (or writ fetch), or update the lock file with jb update; keep local changes in your own package"
	if hasCRLF {
		hint += "; if Git wrote its CRLF line endings, add 'vendor/** -text' to .gitattributes"
	}
	v.fail(d.Pos, "VENDOR002", hint,
		"package %s in %s has changed: its checksum is %s, and the lock file has %s", d.Name, VendorDir, sums[all], d.Sum)
	return false
}

// versions tells of packages that several packages ask for in different
// versions, without the module saying which it is to be.
func (v *verifier) versions(wanted File, requests map[string][]Dependency) {
	decided := map[string]bool{"": true}
	for _, d := range wanted.Dependencies {
		decided[d.Name] = true
	}
	for name, all := range requests {
		other := slices.IndexFunc(all, func(d Dependency) bool { return d.Version != all[0].Version })
		if decided[name] || other < 0 {
			continue
		}
		v.warnings = append(v.warnings, diag.Diagnostic{
			Code: "VENDOR006", Pos: all[0].Pos,
			Message: fmt.Sprintf("package %s is required in versions %s and %s, but only one can be in %s", name, all[0].Version, all[other].Version, VendorDir),
			Notes:   []diag.Note{{Pos: all[other].Pos, Text: "the other one"}},
			Hint:    "pin one version in " + FileName,
		})
	}
}

// names tells of packages that share the short name which one of them has.
func (v *verifier) names(wanted, lock File) {
	if !wanted.LegacyImports {
		return
	}
	first := map[string]Dependency{}
	for _, d := range lock.Dependencies {
		other, taken := first[d.Short]
		if !taken {
			first[d.Short] = d
			continue
		}
		if _, err := fs.Lstat(v.fs, path.Join(VendorDir, d.Short)); d.Short == "" || err != nil {
			continue
		}
		v.warnings = append(v.warnings, diag.Diagnostic{
			Code: "VENDOR007", Pos: d.Pos,
			Message: fmt.Sprintf("packages %s and %s share the short name %s, which resolves to only one of them", other.Name, d.Name, d.Short),
			Notes:   []diag.Note{{Pos: other.Pos, Text: "the other one"}},
			Hint:    "import them by their full names",
		})
	}
}
