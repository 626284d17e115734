package tool

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	source "github.com/writ-dev/writ/lang/yaml"
)

// Chart is a request to render a vendored chart.
type Chart struct {
	// Path is a directory or archive in the module.
	Path string
	// Settings.Values is ignored: the caller evaluates those into Values.
	Settings lang.HelmSettings
	// Values are YAML or JSON texts. Later ones take precedence.
	Values             [][]byte
	SkipTests, NoHooks bool
	// Sources are Values with their positions, if these are known. Fields of the output
	// that repeat one of them get its position.
	Sources []lang.Value
	// FindNearest returns the known name that another is a misspelling of, or "". If it
	// is set, there are warnings for the Sources and Overrides that the chart never reads.
	FindNearest func(name string, known []string) string
	// Overrides may be nil. With them, the fields that differ between the runs are
	// unknown values, and both renderings are equal.
	Overrides *lang.Overrides

	// Needs, if set, says that Writ deploys the chart, and gets what only a plan can supply. The fields that
	// differ between the runs are then unknown values or, with Settings.Live, have their live values.
	Needs *lang.ChartNeeds

	// prefersDefaults puts the chart's values.yaml above the first of Overrides.Values.
	prefersDefaults bool
}

// RenderChart runs helm template twice; see Renderings.Verify.
func RenderChart(ctx context.Context, r *lang.Reader, c Chart) (out Renderings, err error) {
	files := chartFiles{chart: c, file: c.Path, archiveValues: map[string][]byte{}}
	if info, err := r.Stat(c.Path); err != nil {
		problems := lang.Failure(diag.Position{}, c.Path, err)
		problems[0].Hint = cmp.Or(problems[0].Hint, "vendor the chart: run 'tk tool charts vendor', or 'helm pull REPO/CHART --untar --untardir "+shellword.Quote(path.Dir(c.Path))+"'")
		return out, problems
	} else if info.IsDir() {
		files.file = path.Join(c.Path, "Chart.yaml")
	}
	if files.workspace, err = openHelm(ctx, r, files.file); err != nil {
		return out, err
	}
	defer files.Close()
	if err := files.copyChart(); err != nil {
		return out, err
	}
	args, err := files.prepareArguments()
	if err != nil {
		return out, err
	}
	if err := files.validateTag(); err != nil {
		return out, err
	}
	if err := files.rewriteTemplates(); err != nil {
		return out, fmt.Errorf("copy the chart: %w", err)
	}
	if err := files.setVersionMetadata(); err != nil {
		return out, fmt.Errorf("set the chart's version: %w", err)
	}
	files.warnOfMiscasedDefaults()

	var runs []printed
	if out, runs, err = files.runTwice(ctx, args); err != nil {
		return out, err
	}
	for _, document := range runs {
		for _, d := range source.FindDuplicates(document.Pos.File, []byte(document.text)) {
			d.Pos, d.Object = document.Pos, nameDocument(document.Value) // the lines are those of the output
			r.Warn(d)
		}
	}
	if name := path.Join(c.Path, "values.yaml"); files.copied[name] {
		values, _ := r.ReadFile(name) // it was read for the copy
		r.Warn(source.FindDuplicates(name, values)...)
	}
	if err := files.warnOfUnreadValues(ctx, out); err != nil {
		return out, err
	}
	files.locateFields(out[0])
	if c.Overrides == nil && c.Needs != nil {
		documents, err := files.settleDifferences(ctx, out)
		documents = files.separateHooks(documents)
		return Renderings{documents, documents}, err
	}
	if c.Overrides == nil {
		return Renderings{files.separateHooks(out[0]), files.separateHooks(out[1])}, nil
	}
	documents, warnings := out.maskDifferences()
	r.Warn(warnings...)
	if documents, err = files.applyPostRenderers(documents, runs); err != nil {
		return out, err
	}
	documents = files.separateHooks(documents)
	return Renderings{documents, documents}, nil
}

// runTwice also returns the first output with its text.
func (f *chartFiles) runTwice(ctx context.Context, args []string) (out Renderings, first []printed, _ error) {
	zone := "UTC"
	for i := range out {
		if i > 0 && f.usesClock {
			zone = advanceClock()
		}

		text, err := f.Run(ctx, zone, args...)
		if err != nil {
			return out, nil, cmp.Or(ctx.Err(), findRequest(err), f.diagnoseChart(err))
		}
		documents, err := parseOutput(text, f.locateDocument)
		if err != nil {
			return out, nil, err
		}

		out[i] = listValues(documents)
		if i == 0 {
			first = documents
		}
	}
	return out, first, nil
}

// advanceClock waits for the next second, and returns a time zone whose date is not UTC's.
func advanceClock() string {
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
	if time.Now().UTC().Hour() < 11 {
		return "Etc/GMT+12"
	}
	return "Etc/GMT-14"
}

// prepareArguments writes the values files and returns helm's arguments.
func (f *chartFiles) prepareArguments() ([]string, error) {
	s := f.chart.Settings
	args := []string{
		"template", "--namespace=" + cmp.Or(s.Namespace, "default"), fmt.Sprint("--include-crds=", !s.SkipCRDs),
		fmt.Sprint("--skip-tests=", f.chart.SkipTests && !f.getRelease().RunsTests), fmt.Sprint("--no-hooks=", f.chart.NoHooks),
	}
	if s.IsUpgrade {
		args = append(args, "--is-upgrade")
	}
	if s.SkipSchemaValidation {
		args = append(args, "--skip-schema-validation")
	}
	if s.KubeVersion != "" {
		args = append(args, "--kube-version="+s.KubeVersion)
	}
	for _, v := range s.APIVersions {
		args = append(args, "--api-versions="+v)
	}
	values, err := f.prepareValues()
	if err != nil {
		return nil, err
	}
	if o := f.chart.Overrides; o != nil {
		for _, p := range o.Parameters {
			flag := "--set="
			if p.IsString {
				flag = "--set-string="
			}
			args = append(args, flag+p.Name+"="+p.Value)
		}
	}
	for i, text := range values {
		name := fmt.Sprintf("values-%d.yaml", i+1)
		if err := f.writeFile(name, text); err != nil {
			return nil, fmt.Errorf("write chart values: %w", err)
		}
		args = append(args, "--values="+name)
	}
	return append(args, "--", cmp.Or(s.Release, f.chartName, "release-name"), "./"+path.Join(moduleDir, f.chart.Path)), nil
}

// prepareValues returns the texts of the values files, in order of increasing precedence.
// It writes those that replace the chart's defaults into the chart instead.
func (f *chartFiles) prepareValues() (values [][]byte, _ error) {
	o := f.chart.Overrides
	if o == nil {
		return f.chart.Values, nil
	}
	for _, name := range o.ArchiveValues {
		if text, ok := f.archiveValues[path.Clean(name)]; ok {
			values = append(values, text)
		} else if !o.IgnoreMissingValues {
			return nil, diag.List{{Code: codeFailed, Pos: o.Pos, Message: "the chart has no values file " + name, Hint: "name a file that is packaged with the chart"}}
		}
	}
	values = append(values, f.chart.Values...)
	if f.getRelease().ReplacesDefaults {
		if err := f.replaceDefaults(values); err != nil {
			return nil, err
		}
		values = nil
	}

	for i, v := range o.Values {
		values = append(values, v.AppendJSON(nil))
		if i == 0 && f.chart.prefersDefaults {
			values = append(values, f.defaults)
		}
	}
	return values, nil
}

var (
	sourceComment = regexp.MustCompile(`(?m)^# Source: [^/\n]+/(.+)$`)
	templateError = regexp.MustCompile(`[^\s/(]+/((?:charts|templates)/[^\s:]+):(\d*)`)
)

func (f *chartFiles) locateDocument(text string) diag.Position {
	if m := sourceComment.FindStringSubmatch(text); m != nil && f.copied[path.Join(f.chart.Path, m[1])] {
		return diag.Position{File: path.Join(f.chart.Path, m[1])}
	}
	return f.locateChart()
}

// locateChart returns the position of what has none in the chart's own files.
func (f *chartFiles) locateChart() diag.Position {
	if f.chart.Overrides != nil {
		return f.chart.Overrides.Pos
	}
	return diag.Position{File: f.file}
}

func (f *chartFiles) diagnoseChart(err error) error {
	problems := f.diagnoseFailure(f.file, err)
	d := &problems[0]
	if _, names, ok := strings.Cut(d.Message, "missing in charts/ directory: "); ok {
		d.Code, d.Message = codeExternal, "chart dependencies are not vendored: "+names
		d.Hint = "run 'helm dependency build " + shellword.Quote(f.chart.Path) + "' in the module root, and commit the result"
	} else if m := templateError.FindStringSubmatch(d.Message); m != nil && f.copied[path.Join(f.chart.Path, m[1])] {
		d.Pos.File = path.Join(f.chart.Path, m[1])
		d.Pos.Line, _ = strconv.Atoi(m[2]) // there may be none
	} else {
		d.Pos = f.locateChart()
	}
	return problems
}
