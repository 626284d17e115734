package compare

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// A changed file that no program reads is either configuration, which a review lists as not
// reviewed, or another file, which it only counts. The decision rests on the file's format and
// on the tools beside it.

var (
	documentExtensions = strings.Fields(`.md .mdx .markdown .rst .adoc .pdf .png .jpg .jpeg .gif .svg .webp .ico .drawio .excalidraw`)
	programExtensions  = []string{".cue", ".jsonnet", ".libsonnet"}

	// yamlName also matches templates, such as values.yaml.gotmpl.
	yamlName   = regexp.MustCompile(`(?i)\.ya?ml(\.|$)`)
	valuesName = regexp.MustCompile(`^(values|values[._-].+\.ya?ml|.+[._-]values\.ya?ml)$`)

	// toolFiles mark a directory whose YAML files configure a deployment.
	toolFiles = []string{"Chart.yaml", "kustomization.yaml", "kustomization.yml", "Kustomization"}
	// generatorFiles mark a directory whose programs produce configuration.
	generatorFiles = []string{"Pulumi.yaml", "cdk8s.yaml"}
)

func isDocumentation(name string) bool {
	return slices.Contains(documentExtensions, strings.ToLower(path.Ext(name)))
}

// isConfiguration reports whether a file describes what is deployed on this side.
func (s *side) isConfiguration(name string) bool {
	isSkipped := slices.ContainsFunc(strings.Split(path.Dir(name), "/"), func(dir string) bool {
		return dir != "." && dir != ".." && lang.IsSkippedDir(dir)
	})
	isTest := lang.IsTest(name) || strings.Contains(name, lang.SnapshotsSuffix+"/")
	if isSkipped || isTest || isDocumentation(name) {
		return false
	}

	base := path.Base(name)
	switch {
	case slices.Contains(programExtensions, path.Ext(name)) || slices.Contains(toolFiles, base) || isGeneratorFile(name):
		return true
	case s.findAbove(name, isGeneratorFile) != "":
		return true
	case !yamlName.MatchString(base) && path.Ext(name) != ".json":
		return false
	case base == "values.yaml" || valuesName.MatchString(base) || isHelmfile(name):
		return true
	case yamlName.MatchString(base) && base[0] != '.' && s.isBesideTool(name):
		return true
	}

	data, _ := s.readFile(name) // only the other side may have it
	return project.IsManifest(name, data)
}

// isBesideTool reports whether a file is in or below the directory of a chart, a kustomization or
// a helmfile. Other tools keep their files at the top of a repository too.
func (s *side) isBesideTool(name string) bool {
	tool := s.findAbove(name, func(candidate string) bool {
		return isHelmfile(candidate) || slices.Contains(toolFiles, path.Base(candidate))
	})
	isAtTop := s.resolve(path.Dir(name)) == string(s.boundary)
	return tool != "" && !isAtTop
}

func isGeneratorFile(name string) bool { return slices.Contains(generatorFiles, path.Base(name)) }

// hasOnlyDefaults reports whether a chart was rendered although nothing says with which values
// it is installed.
func hasOnlyDefaults(b project.Build) bool {
	return b.Language == render.Helm && !b.HasStatedValues && b.EntryPoint.IsZero()
}

// hasOtherValues reports whether a values file or a helmfile lies beside or above a chart's file.
func (s *side) hasOtherValues(name string) bool {
	return s.findAbove(name, func(candidate string) bool {
		return isHelmfile(candidate) || valuesName.MatchString(path.Base(candidate))
	}) != ""
}

// findChartFile returns the nearest Chart.yaml above a file, or "".
func (s *side) findChartFile(name string) string {
	return s.findAbove(name, func(candidate string) bool { return path.Base(candidate) == "Chart.yaml" })
}
