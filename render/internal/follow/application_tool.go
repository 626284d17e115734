package follow

import (
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/internal/appset"
)

// The fields of a source that select its tool.
const (
	toolHelm      = "helm"
	toolKustomize = "kustomize"
	toolDirectory = "directory"
	toolPlugin    = "plugin"
)

var sourceTools = []string{toolHelm, toolKustomize, toolDirectory, toolPlugin}

// kustomizeModifiers are the options that do not select kustomize by themselves.
var kustomizeModifiers = []string{"commonAnnotationsEnvsubst", "forceCommonAnnotations", "forceCommonLabels", "labelIncludeTemplates", "labelWithoutSelector"}

// dropDefaultOptions removes the tools whose options are all defaults, as Argo CD does
// when it normalizes an Application. An empty plugin stays.
func dropDefaultOptions(source lang.Value) lang.Value {
	for _, tool := range []string{toolHelm, toolKustomize, toolDirectory} {
		if !slices.ContainsFunc(source.Get(tool).Fields, isOptionSet) {
			source = source.Without(tool)
		}
	}
	return source
}

func isOptionSet(f lang.Field) bool {
	if f.Name == "jsonnet" {
		return slices.ContainsFunc(f.Value.Fields, isOptionSet)
	}
	return !appset.IsZero(f.Value) && !slices.Contains(kustomizeModifiers, f.Name)
}

// findExplicitTool returns the tool that a source has options for, or "". It reports a
// source with several.
func (r *resolution) findExplicitTool(source lang.Value) (string, bool) {
	tools := slices.DeleteFunc(slices.Clone(sourceTools), func(tool string) bool { return source.Get(tool).Kind != lang.Object })
	switch len(tools) {
	case 0:
		return "", true
	case 1:
		return tools[0], true
	default:
		r.fail(source.Get(tools[1]), "its source has options for "+strings.Join(tools, " and ")+", which Argo CD refuses", "keep the options of only one tool")
		return "", false
	}
}

// selectTool returns the tool with which Argo CD builds a directory.
func (r *resolution) selectTool(source lang.Value, dir string) (string, bool) {
	tool, ok := r.findExplicitTool(source)
	switch {
	case !ok:
		return "", false
	case tool != "" && r.isDisabled(tool):
		return toolDirectory, true
	case tool != "":
		return tool, true
	}
	return r.detectTool(dir), true
}

// detectTool returns the tool for a source that has options for none.
func (r *resolution) detectTool(dir string) string {
	switch {
	case findKustomizationFile(r.tree.FS, dir) != "" && !r.isDisabled(toolKustomize):
		return toolKustomize
	case r.exists(path.Join(dir, "Chart.yaml")) && !r.isDisabled(toolHelm):
		return toolHelm
	}
	return toolDirectory
}
