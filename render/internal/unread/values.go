package unread

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// conventionalValues are keys that 'helm create' writes, and that other tools do not use.
var conventionalValues = []string{"replicaCount", "nameOverride", "fullnameOverride", "podAnnotations", "podSecurityContext"}

// FindSpareValues returns a warning for a file that nothing reads, if it looks like the values
// of a chart. The chart may be remote or gone, so only the file and its neighbors can tell.
func FindSpareValues(fsys fs.FS, name string, environments []string) diag.List {
	if !isVisibleYAML(name) {
		return nil
	}

	document := readDocument(fsys, name)
	if document.Kind != lang.Object || holdsObject(document) {
		return nil
	}

	hasConventionalKey := slices.ContainsFunc(document.Fields, func(f lang.Field) bool { return slices.Contains(conventionalValues, f.Name) })
	if !hasConventionalKey && !isNamedAsValues(name) && !isValuesOfEnvironment(fsys, name, environments) {
		return nil
	}

	hint := "list it under helm.values of a unit in " + render.ProjectFile + ", or remove it"
	return diag.List{newWarning(name, "looks like values for a chart, but no unit uses it", hint)}
}

func isVisibleYAML(name string) bool {
	isHidden := strings.HasPrefix(name, ".") || strings.Contains(name, "/.")
	return !isHidden && (path.Ext(name) == ".yaml" || path.Ext(name) == ".yml")
}

func isNamedAsValues(name string) bool {
	base := path.Base(name)
	return base == "values.yaml" || isValuesName(base) || path.Base(path.Dir(name)) == "values"
}

// isValuesOfEnvironment reports whether a file has an environment's name, and lies beside values.
func isValuesOfEnvironment(fsys fs.FS, name string, environments []string) bool {
	stem := strings.TrimSuffix(path.Base(name), path.Ext(name))
	if !slices.Contains(environments, stem) {
		return false
	}

	entries, _ := lang.ReadDir(fsys, path.Dir(name)) // the search reports the error
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return isNamedAsValues(e.Name()) })
}
