package project

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/bundler"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/policy"
)

// LocatePolicy returns the file, relative to Dir, that an entry of File.Policies stands for. An
// entry that is not a file of the project can be the import path of a file in a CUE module that
// the project depends on, so that the module's version decides the policy too. Positions in an
// error are relative to Root.
func (p *Project) LocatePolicy(name string) (string, error) {
	_, err := p.boundary.Stat(filepath.Join(p.Dir, filepath.FromSlash(name)))
	if !errors.Is(err, fs.ErrNotExist) {
		return name, nil
	}

	module := ApplyUnsaved(p.boundary.Sub(p.Root), p.Root, p.Unsaved)
	file, err := cue.LocateModuleFile(module, p.subdir, p.resolveSettings(), name)
	if err != nil || file == "" {
		return name, err
	}
	return relativePath(p.Dir, filepath.Join(p.Root, filepath.FromSlash(file))), nil
}

// locatePolicies returns the files of File.Policies, or an error for each file that is missing.
func (p *Project) locatePolicies() (names []string, _ error) {
	var missing diag.List
	for _, written := range p.File.Policies {
		name, err := p.LocatePolicy(written)
		if err != nil {
			return nil, err
		}

		_, err = p.boundary.Stat(filepath.Join(p.Dir, filepath.FromSlash(name)))
		if err != nil && !errors.Is(err, lang.ErrOutside) {
			missing = append(missing, p.describeMissingPolicy(written))
		}
		names = append(names, name)
	}
	return names, missing.Err()
}

func (p *Project) describeMissingPolicy(name string) diag.Diagnostic {
	d := diag.Diagnostic{
		Code:    "POLICY",
		Pos:     p.File.PolicyPos[name],
		Message: "no such policy file: " + name,
		Hint:    "correct the path, which is relative to " + render.ProjectFile + ", or remove the entry",
	}
	d.Pos.File = path.Join(p.subdir, render.ProjectFile)

	if p.awaitsPackages(path.Join(p.subdir, name)) {
		d.Hint = lockfile.FetchHint + " to download the Jsonnet packages"
		d.Cause = diag.NotFetched
	}
	return d
}

// awaitsPackages reports whether a file of the module lies in a vendor directory that lacks
// the packages of its jsonnetfile.json, or has other versions of them.
func (p *Project) awaitsPackages(name string) bool {
	module := p.boundary.Sub(p.Root)
	reader := lang.NewReader(lang.Program{FS: module})

	dir, _, isVendored := strings.Cut("./"+name, "/"+bundler.VendorDir+"/")
	dir = path.Clean(dir)
	if _, err := reader.Stat(path.Join(dir, bundler.FileName)); !isVendored || err != nil {
		return false
	}

	isInstalled, _ := bundler.Installed(reader, dir)
	_, err := bundler.VerifyIn(module, dir)
	return !isInstalled || err != nil
}

// policyModules holds the open modules that contain policies, by root.
type policyModules map[string]*Module

func (modules policyModules) close() {
	for _, m := range modules {
		m.Close()
	}
}

// loadPolicies returns policies that are usable until modules is closed.
func (p *Project) loadPolicies(modules policyModules) (*policy.Set, error) {
	names, err := p.locatePolicies()
	if err != nil {
		return nil, err
	}

	var sources []policy.Source
	var loaded []os.FileInfo
	for i, name := range append(p.resolvePaths(names), p.Policies...) {
		file, err := filepath.Abs(name)
		if err != nil {
			return nil, err
		}
		stat := os.Stat // for a path that the user gave
		if i < len(p.File.Policies) {
			stat = p.boundary.Stat
		}
		info, err := stat(file)
		if errors.Is(err, lang.ErrOutside) {
			return nil, lang.Failure(diag.Position{}, relativePath(p.Root, file), err)
		} else if err != nil {
			return nil, diag.List{{Code: "POLICY", Message: "no such policy file: " + name, Hint: "correct the path"}}
		} else if info.IsDir() {
			return nil, diag.List{{Code: "POLICY", Message: "is a directory: " + name, Hint: "specify the policy files in it"}}
		}
		if slices.ContainsFunc(loaded, func(other os.FileInfo) bool { return os.SameFile(info, other) }) {
			continue
		}
		loaded = append(loaded, info)

		root, prefix := p.Root, ""
		if !locate.Within(root, file) {
			root, _ = render.ModuleRoot(filepath.Dir(file))
			prefix = relativePath(p.Root, root)
		}
		m := modules[root]
		if m == nil {
			if m, err = p.OpenModule(root, p.File.Limits); err != nil {
				return nil, err
			}
			modules[root] = m
		}
		sources = append(sources, policy.Source{FS: ApplyUnsaved(m.FS, root, p.Unsaved), Name: relativePath(root, file), Prefix: prefix, CUE: m.Evaluators[render.CUE]})
	}
	if len(sources) == 0 {
		return p.Check.Policies, nil
	}
	return policy.Load(sources)
}
