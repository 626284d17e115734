package unread

import (
	"bytes"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
)

// chartInputs are the files and directories of a chart that helm itself interprets.
var chartInputs = []string{
	"Chart.yaml", "Chart.lock", "requirements.yaml", "requirements.lock", "values.yaml", "values.schema.json",
	".helmignore", "templates", "charts", "crds",
}

// ChartFilter finds the files that helm loads with a chart but does not use, such as the
// values of another environment.
type ChartFilter struct {
	fsys fs.FS
	// templates has, for each chart, the text of the templates that read files.
	templates map[string][]byte
}

// NewChartFilter returns a filter for the charts of a module.
func NewChartFilter(fsys fs.FS) *ChartFilter {
	return &ChartFilter{fsys: fsys, templates: map[string][]byte{}}
}

// DropUnused returns the files that a program has read, without the unused ones of its
// charts. values are the program's values files.
func (f *ChartFilter) DropUnused(files, values []string) []string {
	charts := map[string]bool{}
	for _, name := range files {
		if path.Base(name) == "Chart.yaml" {
			charts[path.Dir(name)] = true
		}
	}

	return slices.DeleteFunc(slices.Clone(files), func(name string) bool {
		for part := name; part != "." && len(charts) > 0; part = path.Dir(part) {
			if charts[path.Dir(part)] {
				return !slices.Contains(values, name) && !f.isUsed(part, part != name, files)
			}
		}
		return false
	})
}

// isUsed reports whether helm or a template uses a file or directory beside a Chart.yaml.
func (f *ChartFilter) isUsed(name string, isDir bool, files []string) bool {
	chart, base := path.Dir(name), path.Base(name)
	if slices.Contains(chartInputs, base) {
		return true
	}

	text, ok := f.templates[chart]
	if !ok {
		for _, file := range files {
			if !strings.HasPrefix(file, path.Join(chart, "templates")+"/") {
				continue
			}
			if data, err := lang.ReadSource(f.fsys, file); err == nil && bytes.Contains(data, []byte(".Files")) {
				text = append(text, data...)
			}
		}
		f.templates[chart] = text
	}

	if isDir {
		return bytes.Contains(text, []byte(`"`+base+`/`))
	}
	return bytes.Contains(text, []byte(`"`+base+`"`))
}
