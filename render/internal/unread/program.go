package unread

import (
	"io/fs"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
)

// Program is a program that a search came across.
type Program struct {
	Entry    string
	Language render.Language
	// File identifies it: a Chart.yaml, a kustomization file, or else Entry.
	File string
	// Partial marks a kustomize component or a library chart, which cannot be
	// rendered by itself.
	Partial bool
	// Included says that another program reads File.
	Included bool
}

// chartDirs are the subdirectories of a chart that only helm can interpret.
var chartDirs = []string{"templates", "charts", "crds", "files", "ci"}

// IsKustomizationName reports whether kustomize looks for a file of this name.
func IsKustomizationName(name string) bool {
	return name == "kustomization.yaml" || name == "kustomization.yml" || name == "Kustomization"
}

// ListTools returns the chart and the kustomization in dir, whatever else it holds.
func ListTools(fsys fs.FS, dir string) []Program {
	entries, _ := lang.ReadDir(fsys, dir) // the search reports the error
	return listTools(fsys, dir, entries)
}

func listTools(fsys fs.FS, dir string, entries []fs.DirEntry) (tools []Program) {
	for _, e := range entries {
		p := Program{Entry: dir, File: path.Join(dir, e.Name())}
		switch {
		case e.IsDir():
			continue
		case e.Name() == "Chart.yaml":
			p.Language, p.Partial = render.Helm, readDocument(fsys, p.File).Get("type").Text == "library"
		case IsKustomizationName(e.Name()):
			// A Flux Kustomization, which is a manifest, may have this name too.
			document := readDocument(fsys, p.File)
			if group := path.Dir(document.Get("apiVersion").Text); group != "." && group != "kustomize.config.k8s.io" {
				continue
			}
			p.Language, p.Partial = render.Kustomize, document.Get("kind").Text == "Component"
		default:
			continue
		}
		if !hasLanguage(tools, p.Language) {
			tools = append(tools, p)
		}
	}
	return tools
}

func hasLanguage(programs []Program, language render.Language) bool {
	return slices.ContainsFunc(programs, func(p Program) bool { return p.Language == language })
}

// IsBelowKustomization reports whether a directory above a file has a kustomization.
func IsBelowKustomization(fsys fs.FS, name string) bool {
	dir := path.Dir(name)
	return hasLanguage(ListTools(fsys, dir), render.Kustomize) || dir != "." && IsBelowKustomization(fsys, dir)
}

// readDocument returns a file's first document, or null.
func readDocument(fsys fs.FS, file string) lang.Value {
	data, _ := lang.ReadSource(fsys, file) // rendering reports these errors
	documents, _ := yaml.Parse(file, data)
	if len(documents) == 0 {
		return lang.Value{}
	}
	return documents[0]
}

func parseField(file string, data []byte, name string) string {
	documents, _ := yaml.Parse(file, data) // rendering reports the error
	if len(documents) == 0 {
		return ""
	}
	v, _ := documents[0].Field(name)
	return v.Text
}

// FindOwner returns the language of the program in dir that decides which of the
// directory's manifests are deployed, or "" if there is none.
func FindOwner(fsys fs.FS, dir string) render.Language {
	if language, _ := render.Detect(fsys, dir); language == render.CUE || language == render.Jsonnet {
		return language
	}
	if tools := ListTools(fsys, dir); len(tools) > 0 {
		return tools[0].Language
	}
	return ""
}
