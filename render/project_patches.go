package render

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	source "github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render/internal/patch"
)

// readUnitEnvironments reads what a unit has in single environments.
func (r *projectReader) readUnitEnvironments(u *Unit, n *yaml.Node, at string) {
	u.EnvironmentPatches = map[string][]lang.Patch{}
	r.readByEnvironment(n, at, func(name string, v *yaml.Node) {
		u.EnvironmentPatches[name] = nil
		r.fields(v, at+"."+name, []string{"patches"}, func(_ string, v *yaml.Node) {
			steps := []string{"units", u.Name, "environments", name, "patches"}
			u.EnvironmentPatches[name] = r.readPatches(v, at+"."+name+".patches", steps)
		})
	})
}

// readPatches reads a list of patches. steps are the field names that lead to it.
func (r *projectReader) readPatches(n *yaml.Node, at string, steps []string) (patches []lang.Patch) {
	for i, item := range r.items(n, at) {
		p := r.readPatch(item, fmt.Sprintf("%s[%d]", at, i), func() []lang.Value { return r.readInlinePatch(steps, i) })
		patches = append(patches, p)

		if p.File != "" && !slices.Contains(r.p.PatchFiles, p.File) {
			r.p.PatchFiles = append(r.p.PatchFiles, p.File)
		}
	}
	return patches
}

func (r *projectReader) readPatch(n *yaml.Node, at string, readInline func() []lang.Value) lang.Patch {
	p := lang.Patch{Pos: nodePos(n)}
	if resolved(n).Kind == yaml.ScalarNode {
		p.File = r.path(n, at)
		return p
	}

	sources := 0
	errorsBefore := len(r.errs)
	r.fields(n, at, []string{"path", "patch", "target", "optional"}, func(key string, v *yaml.Node) {
		switch key {
		case "path":
			p.File = r.path(v, at+".path")
			sources++
		case "patch":
			p.Inline = readInline()
			sources++
		case "target":
			p.Target = r.readPatchTarget(v, at+".target")
		case "optional":
			p.IsOptional = r.readBool(v, at+".optional")
		}
	})

	if sources != 1 && len(r.errs) == errorsBefore {
		r.fail(p.Pos, at, "needs either path or patch", "name a file with path, or write the patch under patch")
	}
	return p
}

// readInlinePatch returns the documents of an entry's field patch. It parses the project file
// as a manifest, so that the values mean the same as in a patch file.
func (r *projectReader) readInlinePatch(steps []string, index int) []lang.Value {
	if r.manifest == nil {
		documents, err := source.Parse(ProjectFile, r.data)
		r.errs = append(r.errs, diag.From(err)...)
		r.manifest = &lang.Value{}
		if len(documents) > 0 {
			r.manifest = &documents[0]
		}
	}

	entries := r.manifest.Get(steps...).Items
	if index >= len(entries) { // the file has errors
		return nil
	}

	inline := entries[index].Get("patch")
	if inline.Kind != lang.String {
		return []lang.Value{inline}
	}

	documents, err := source.NewEmbedded(inline, r.data).Parse()
	r.errs = append(r.errs, diag.From(err)...)
	return documents
}

func (r *projectReader) readPatchTarget(n *yaml.Node, at string) (target lang.PatchTarget) {
	fields := map[string]*string{
		"group":              &target.Group,
		"version":            &target.Version,
		"kind":               &target.Kind,
		"name":               &target.Name,
		"namespace":          &target.Namespace,
		"labelSelector":      &target.LabelSelector,
		"annotationSelector": &target.AnnotationSelector,
	}

	errorsBefore := len(r.errs)
	r.fields(n, at, slices.Sorted(maps.Keys(fields)), func(key string, v *yaml.Node) {
		*fields[key] = r.text(v, at+"."+key)
	})

	if err := patch.ValidateTarget(target); err != nil {
		r.fail(nodePos(n), at, err.Error(), "")
	}
	if target == (lang.PatchTarget{}) && len(r.errs) == errorsBefore {
		r.fail(nodePos(n), at, "is empty", `to select every object, write target: {name: ".*"}`)
	}
	return target
}

// resolvePatches returns the unit's patches in an environment, in the order of application.
// units are all programs of the project.
func (u Unit) resolvePatches(e Environment, units []Unit) []lang.Patch {
	patches := slices.Concat(u.Patches, u.EnvironmentPatches[e.Name])
	if len(patches) == 0 || u.group == "" {
		return patches
	}

	programs := 0
	for _, other := range units {
		isInEnvironment := other.everywhere || other.in(e.Units)
		if other.Pos == u.Pos && isInEnvironment { // it was expanded from the same unit
			programs++
		}
	}
	for i := range patches {
		patches[i].Programs = programs
	}
	return patches
}

// listPatchFilesIn returns the project's patch and values files that lie directly in a directory.
func (p *Project) listPatchFilesIn(dir string) (files []string) {
	for _, name := range slices.Concat(p.PatchFiles, p.ValuesFiles) {
		if path.Dir(name) == dir {
			files = append(files, name)
		}
	}
	return files
}

// holdsOnlyPatches reports whether a pattern has matched a patch file, or a directory whose
// only sources are patch files.
func (p *Project) holdsOnlyPatches(dir fs.FS, u Unit) bool {
	if u.group == "" {
		return false
	}

	patchFiles := p.listPatchFilesIn(u.Entry)
	if len(patchFiles) == 0 {
		return slices.Contains(p.PatchFiles, u.Entry)
	}

	entries, err := lang.ReadDir(dir, u.Entry)
	if err != nil || isPackage(entries) { // rendering reports the error
		return false
	}
	return !slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return !e.IsDir() && source.Holds(e.Name()) && !slices.Contains(patchFiles, path.Join(u.Entry, e.Name()))
	})
}
