package unread

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
)

// maxArchiveScan bounds how much of an archive is unpacked in search of its
// Chart.yaml, in bytes. helm package writes that file first.
const maxArchiveScan = 16 << 20

// readPackagedChart returns the chart in a .tgz file, if it holds one.
func readPackagedChart(fsys fs.FS, name string) (Program, bool) {
	file, err := fsys.Open(name)
	if err != nil {
		return Program{}, false
	}
	defer file.Close()
	unpacked, err := gzip.NewReader(file)
	if err != nil {
		return Program{}, false
	}
	archive := tar.NewReader(io.LimitReader(unpacked, maxArchiveScan))
	for {
		header, err := archive.Next()
		if err != nil {
			return Program{}, false
		}
		if _, inside, _ := strings.Cut(header.Name, "/"); inside == "Chart.yaml" {
			data, _ := io.ReadAll(archive) // helm reports a damaged archive
			return Program{Entry: name, File: name, Language: render.Helm, Partial: parseField(name, data, "type") == "library"}, true
		}
	}
}

// isValuesName reports whether a file beside a Chart.yaml, by its name, holds values
// that helm uses only on request.
func isValuesName(name string) bool {
	return name != "values.yaml" && strings.Contains(name, "values") && yaml.Holds(name) && path.Ext(name) != ".json"
}

// HasValuesFiles reports whether a directory has values files other than a chart's defaults.
func HasValuesFiles(fsys fs.FS, dir string) bool {
	entries, _ := lang.ReadDir(fsys, dir) // the search reports the error
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "values.yaml" && isValuesName(e.Name()) })
}
