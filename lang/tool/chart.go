package tool

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

const maxArchiveDepth = 10

// chartFiles copies a chart and inspects its files, including those in archives.
type chartFiles struct {
	*workspace
	chart      Chart
	file       string // Chart.yaml, or the archive
	chartName  string
	version    string
	usesClock  bool
	usesKeys   bool
	usesLookup bool
	unpacked   int64
	usage      valueUsage
	// archiveValues has the files that Overrides.ArchiveValues name.
	archiveValues map[string][]byte
	// defaults is the chart's values.yaml.
	defaults []byte
}

// copyOwnFiles copies the chart's archive or directory.
func (f *chartFiles) copyOwnFiles() error {
	copyOne := func(name string) error {
		data, err := f.copyFile(f.file, name)
		if err != nil {
			return err
		}
		return f.inspectFile(name, data, 0)
	}

	if f.file == f.chart.Path {
		return copyOne(f.file)
	}
	return f.walkChart(f.chart.Path, copyOne)
}

var clockCall = regexp.MustCompile(`\{\{[^}]*\b(now|ago)\b`)

// inspectFile looks at a file that is inside depth archives.
func (f *chartFiles) inspectFile(name string, data []byte, depth int) error {
	data = lang.DecodeText(data)
	switch base := path.Base(name); {
	case name == f.chart.Path && depth == 0, path.Ext(name) == ".tgz" && strings.Contains(name, "charts/"):
		err := f.inspectArchive(name, data, depth+1)
		if _, located := errors.AsType[diag.List](err); err != nil && !located {
			return newError(codeFailed, name, "invalid chart archive: "+err.Error(), "download it again with 'helm pull' or 'helm dependency build'")
		}
		return err
	case base == "values.schema.json" && len(data) > 0 && !f.chart.Settings.SkipSchemaValidation:
		err := validateSchema(name, data)
		if problems := diag.From(err); f.chart.Overrides != nil && len(problems) == 1 && problems[0].Code == codeExternal {
			f.chart.Settings.SkipSchemaValidation = true
			f.reader.Warn(diag.Diagnostic{Code: lang.CodeNotFollowed, Pos: f.locateChart(), Message: "the values are not checked against the chart's schema: " + problems[0].Message})
			return nil
		}
		return err
	case name == path.Join(f.chart.Path, "values.yaml"), base == "values.yaml" && path.Dir(path.Dir(name)) == f.file:
		f.defaults = data
	case name == f.file, base == "Chart.yaml" && path.Dir(path.Dir(name)) == f.file:
		var metadata struct{ Name, Version string }
		_ = yaml.Unmarshal(data, &metadata)                                        // helm reports the error
		f.chartName = strings.ReplaceAll(strings.ToLower(metadata.Name), "_", "-") // it is the default release name
		f.version = metadata.Version
	}
	if f.chart.FindNearest != nil {
		f.usage.addFile(name, data)
	}
	f.warnOfRevision(name, data, depth)
	f.usesClock = f.usesClock || clockCall.Match(data)
	f.usesKeys = f.usesKeys || mayCallKeys(name, data)
	f.usesLookup = f.usesLookup || strings.Contains(name, "templates/") && bytes.Contains(data, []byte("lookup")) && lookupCall.Match(data)
	return nil
}

var revisionUse = regexp.MustCompile(`\{\{-?\s*([^-/\s}][^}]*)?\.Release\.Revision\b`)

// warnOfRevision reports a template that reads .Release.Revision, which helm template
// cannot set. A chart that a controller renders is not affected.
func (f *chartFiles) warnOfRevision(name string, data []byte, depth int) {
	isTemplate := strings.Contains(name, "templates/") && path.Base(name) != "NOTES.txt"
	if !isTemplate || f.chart.Overrides != nil || !bytes.Contains(data, []byte(".Release.Revision")) {
		return
	}
	match := revisionUse.FindIndex(data)
	if match == nil {
		return
	}

	pos := f.locateChart()
	if depth == 0 {
		pos = diag.Position{File: name, Line: 1 + bytes.Count(data[:match[1]], []byte("\n"))}
	}
	f.reader.Warn(diag.Diagnostic{
		Code:    codeRevision,
		Pos:     pos,
		Message: path.Base(name) + " reads .Release.Revision, which is always 1 in Writ",
		Hint:    "to run a Job on each upgrade, make it a hook; to restart pods, use a checksum of their configuration",
	})
}

func (f *chartFiles) inspectArchive(name string, data []byte, depth int) error {
	stream, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return err
	}
	for archive := tar.NewReader(stream); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		content, err := io.ReadAll(io.LimitReader(archive, lang.MaxTotalSize+1))
		if err != nil {
			return err
		}
		if f.unpacked += int64(len(content)); f.unpacked > lang.MaxTotalSize || depth > maxArchiveDepth {
			return fmt.Errorf("it unpacks to more than %d MiB or %d levels", lang.MaxTotalSize>>20, maxArchiveDepth)
		}
		if _, inside, _ := strings.Cut(header.Name, "/"); depth == 1 && name == f.chart.Path && f.chart.Overrides != nil &&
			slices.ContainsFunc(f.chart.Overrides.ArchiveValues, func(name string) bool { return path.Clean(name) == inside }) {
			f.archiveValues[inside] = content
		}
		if err := f.inspectFile(name+path.Clean("/"+strings.ReplaceAll(header.Name, `\`, "/")), content, depth); err != nil {
			return err
		}
	}
}

// standardDraft matches the metaschemas that are built into helm.
var standardDraft = regexp.MustCompile(`^https?://json-schema\.org/(draft-0[467]/|draft/(2019-09|2020-12)/)?schema#?$`)

// validateSchema refuses references that helm would load from the network or the disk.
func validateSchema(name string, data []byte) error {
	const hint = "inline the schema, or set skipSchemaValidation: true in the chart's options"
	schema, err := lang.ParseJSON(name, data)
	if err != nil {
		return err
	}
	for _, part := range schema.All() {
		for _, f := range part.Fields {
			switch target := f.Value.Text; f.Name {
			case "$ref", "$dynamicRef", "$recursiveRef", "$schema":
				if f.Value.Kind == lang.String && !strings.HasPrefix(target, "#") && !standardDraft.MatchString(target) {
					return diag.List{{Code: codeExternal, Pos: f.Value.Pos, Message: fmt.Sprintf("the schema refers to %q, and charts are rendered offline", target), Hint: hint}}
				}
			}
		}
	}
	return nil
}
