package unread

import (
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
)

// FindFiles returns a warning for everything in a scope that no program or test reads.
func FindFiles(s Scope) diag.List {
	found := Search(s)
	warnings := slices.Clone(found.Skipped)
	for _, p := range found.Programs {
		// A CUE package may be a library, and so may a partial chart.
		if !p.Included && p.Language != render.CUE && (!p.Partial || p.Language != render.Helm) {
			warnings = append(warnings, DescribeProgram(p))
		}
	}
	for _, name := range found.Manifests {
		if s.IsPartial != nil && !IsBelowKustomization(s.FS, name) && s.IsPartial(name) {
			warnings = append(warnings, DescribeUnitPatch(name))
		} else {
			warnings = append(warnings, describeManifest(s.FS, name))
		}
	}
	return warnings
}

func newWarning(name, message, hint string) diag.Diagnostic {
	return diag.Diagnostic{
		Code: Code, Pos: diag.Position{File: name}, Message: message,
		Hint: hint + "; to leave it out, ignore " + Code + " under lint.ignore",
	}
}

// newLimit is newWarning for a file that may well be correct.
func newLimit(name, message, hint string) diag.Diagnostic {
	d := newWarning(name, message, hint)
	d.Cause = diag.NotChecked
	return d
}

// DescribeUnreadable says why a file or directory could not be searched.
func DescribeUnreadable(name string, err error) diag.Diagnostic {
	if errors.Is(lang.WrapOutside(err), lang.ErrOutside) {
		return newWarning(name, "is not read: it is a symlink that leaves the module root", "replace it with a copy, or with a relative symlink that stays inside")
	}
	failure := lang.Failure(diag.Position{}, name, err)[0]
	if errors.Is(err, fs.ErrNotExist) {
		failure.Message, failure.Hint = "is a symlink whose target does not exist", "correct or remove it"
	} else if failure.Hint == "" {
		failure.Hint = "make it readable, or remove it"
	}
	return newWarning(name, "may hold manifests, but "+failure.Message, failure.Hint)
}

// DescribeProgram says why a program is not rendered.
func DescribeProgram(p Program) diag.Diagnostic {
	if p.Partial {
		return newWarning(p.File, "is a kustomize component, but no kustomization includes it", "list its directory under components")
	}
	return newWarning(p.File, "is a "+string(p.Language)+" program, but no entry point includes it", "list it under units in "+render.ProjectFile)
}

func describeValues(name string) diag.Diagnostic {
	return newLimit(name, "looks like values for the chart in its directory, but no unit uses it", "list it under repository.charts in "+render.ProjectFile+", or under helm.values of a unit")
}

// DescribeSparePatch says why a part of an object is not validated.
func DescribeSparePatch(name string) diag.Diagnostic {
	return newWarning(name, "looks like a patch, but no kustomization lists it", "add it to patches or resources, or remove it")
}

// DescribeUnitPatch is DescribeSparePatch for a file outside of kustomizations.
func DescribeUnitPatch(name string) diag.Diagnostic {
	return newWarning(name, "looks like a patch, but no unit lists it", "list it under a unit's patches in "+render.ProjectFile+", or remove it")
}

// FindStray returns a warning for an unread manifest if its directory has a program.
func FindStray(fsys fs.FS, name string) diag.List {
	if FindOwner(fsys, path.Dir(name)) == "" {
		return nil
	}
	return diag.List{describeManifest(fsys, name)}
}

// describeManifest says why a manifest is not rendered.
func describeManifest(fsys fs.FS, name string) diag.Diagnostic {
	base := path.Base(name)
	var reason, hint string
	switch owner := FindOwner(fsys, path.Dir(name)); {
	case owner == render.CUE || owner == render.Jsonnet:
		reason, hint = "the program in its directory does not import it", "import it, or list it under units in "+render.ProjectFile
	case owner == render.Kustomize:
		reason, hint = "the kustomization in its directory does not list it", "add it to resources or patches"
	case owner == render.Helm:
		reason, hint = "it is not a template of the chart in its directory", "move it to templates"
	case base[0] == '.':
		reason, hint = "it is hidden", "remove the leading dot from its name"
	case !yaml.HasExtension(base):
		reason, hint = "its extension is not .yaml, .yml or .json in lower case", "rename it"
	default:
		reason, hint = "no entry point includes it", "list its directory under units in "+render.ProjectFile+", or pass DIR/... to include the subdirectories of a YAML project"
	}
	return newWarning(name, "looks like a manifest, but is not rendered: "+reason, hint)
}
