package frontend

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/tool"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/lifecycle"
	"github.com/writ-dev/writ/render/internal/sops"
)

// toolEvaluator evaluates a chart or kustomization to the list of its documents.
type toolEvaluator struct{ language render.Language }

func (e toolEvaluator) Eval(ctx context.Context, p lang.Program) (*lang.Result, error) {
	if p.Expression != "" {
		return yaml.Evaluator{}.Eval(ctx, lang.Program{Expression: p.Expression}) // which refuses it
	}
	reader := lang.NewReader(p)
	result := &lang.Result{Value: lang.Value{Kind: lang.List, Pos: diag.Position{File: p.Entry}}, Inputs: map[string]string{}}
	values, err := evaluateValues(ctx, p, result)
	if err != nil {
		return nil, err
	}
	chart := tool.Chart{Settings: p.Settings.Helm, FindNearest: api.Nearest}
	chart.Settings.APIVersions = slices.Concat(listBuiltInAPIs(chart.Settings.KubeVersion), chart.Settings.APIVersions)
	if e.language == render.Kustomize {
		chart.Settings.IsUpgrade = false // kustomize always renders an install
		result.Value.Items, err = tool.Kustomization{Dir: p.Entry, Overrides: p.Settings.Overrides, Charts: chart}.Build(ctx, reader)
	} else {
		var both tool.Renderings
		chart.Path, err = findChart(reader, p.Entry, p.Settings.Helm)
		if err != nil {
			return nil, err
		}

		chart.Sources = values
		chart.Overrides = p.Settings.Overrides
		chart.SkipTests = true
		chart.Needs = &result.ChartNeeds
		if chart.Settings.Live != nil {
			chart.FindNearest = nil // the first rendering has warned
		}
		for _, v := range values {
			chart.Values = append(chart.Values, v.AppendJSON(nil))
		}
		both, err = tool.RenderChart(ctx, reader, chart)
		result.Value.Items, err = both[0], cmp.Or(err, both.Verify())
	}
	if problems := diag.From(err); len(problems) == 1 && problems[0].Cause == diag.Refused {
		return &lang.Result{Reads: lang.MergeReads(reader.Reads(), result.Reads)}, err
	}
	if err != nil {
		return nil, err
	}
	if o := p.Settings.Overrides; o != nil && o.Decrypts {
		render.MaskCiphertext(result.Value.Items)
	}
	result.Reads = lang.MergeReads(reader.Reads(), result.Reads)
	result.Warnings = append(result.Warnings, reader.Warnings()...)
	result.CRLFFiles = append(result.CRLFFiles, reader.ListCRLFFiles()...)
	for _, at := range p.Explain {
		result.Explained = append(result.Explained, e.explainField(result.Value, at))
	}
	return result, nil
}

// listBuiltInAPIs returns the capabilities of a Kubernetes version, or of the latest.
// Without a cluster, helm knows no kinds, and only some groups.
func listBuiltInAPIs(version string) []string {
	release, err := lifecycle.ParseRelease(version)
	if err != nil { // helm reports an invalid one
		release = lifecycle.Latest()
	}
	return lifecycle.ListDefaultAPIs(release)
}

// evaluateValues returns a chart's values, and adds the files and inputs
// that they use to result.
func evaluateValues(ctx context.Context, p lang.Program, result *lang.Result) (values []lang.Value, _ error) {
	o := render.Options{FS: p.FS, Offers: p.Given(), Settings: p.Settings, Still: p.Still, Shared: p.Shared, Stack: p.Stack, Trace: p.Trace}
	o.Settings.Helm = lang.HelmSettings{}
	for _, o.Entry = range p.Settings.Helm.Values {
		o.Settings.Language = ""
		o.Settings.Overrides = nil
		// A controller hands the file to Helm, whatever its name.
		if p.Settings.Overrides != nil || path.Ext(o.Entry) == ".yaml" || path.Ext(o.Entry) == ".yml" {
			o.Settings.Language = string(render.YAML)
			o.Settings.Overrides = &lang.Overrides{Files: []string{o.Entry}, AreValues: true}
		}
		r, language, err := evaluate(ctx, o, lang.Program{})
		if err != nil {
			return nil, err
		}
		documents := []lang.Value{r.Value}
		if language == render.YAML {
			documents = r.Value.Items
			result.Warnings = append(result.Warnings, r.Warnings...)
		}
		for _, v := range documents {
			if v.Kind != lang.Object {
				return nil, diag.Errorf(v.Pos, "RENDER004", "chart values must be an object, not a list or a scalar")
			}
			if sops.HasMetadata(v) {
				v = replaceCiphertexts(v.Without("sops"), p.Settings.Helm.Live)
				result.ChartNeeds.HasUnknowns = p.Settings.Helm.Live == nil && p.Settings.Overrides == nil
			}
			values = append(values, v)
		}
		result.Reads = lang.MergeReads(r.Reads, result.Reads)
		result.CRLFFiles = append(result.CRLFFiles, r.CRLFFiles...)
		maps.Copy(result.Inputs, r.Inputs)
	}
	for _, name := range slices.Sorted(maps.Keys(p.Inputs)) {
		if _, ok := result.Inputs[name]; !ok {
			return nil, diag.List{{
				Code: "LANG004", Pos: diag.Position{File: p.Entry}, Message: fmt.Sprintf("the program has no input %q", name),
				Hint: "a chart takes inputs through the CUE or Jsonnet programs under helm.values; a kustomization takes none",
			}}
		}
	}
	return append(values, p.Settings.Helm.Inline...), nil
}

// replaceCiphertexts returns chart values with their plaintexts or, if live is nil, with stand-ins of the same types.
func replaceCiphertexts(v lang.Value, live *lang.LiveChart) lang.Value {
	v.Items = slices.DeleteFunc(slices.Clone(v.Items), func(item lang.Value) bool { return sops.ParseType(item.Text) == "comment" })
	for i, item := range v.Items {
		v.Items[i] = replaceCiphertexts(item, live)
	}
	v.Fields = slices.Clone(v.Fields)
	for i, f := range v.Fields {
		v.Fields[i].Value = replaceCiphertexts(f.Value, live)
	}

	kind := sops.ParseType(v.Text)
	if kind == "" {
		return v
	}

	standIns := map[string]string{"bool": "false", "int": "1", "float": "1"}
	text := cmp.Or(standIns[kind], lang.NewUnknown(lang.Digest([]byte(v.Text))[:8]))
	if live != nil {
		text = live.Plaintexts[v.Text]
	}

	plain := lang.NewString(text)
	if standIns[kind] != "" {
		plain, _ = lang.ParseJSON("", []byte(text)) // sops has printed it
	}
	plain.Pos = v.Pos
	return plain
}

func (e toolEvaluator) explainField(documents lang.Value, at string) lang.Explanation {
	x := lang.Explanation{Path: at, Gap: string(e.language) + " does not report how it computes a field"}
	if v, ok := documents.At(at); ok {
		x.Steps = []lang.Step{{Kind: lang.StepCall, Effect: lang.Gives, Pos: v.Pos, Name: string(e.language)}}
		x.Steps[0].Show(v)
	}
	return x
}

// outlineChart lists a chart's files, and the files and inputs of its values.
func (x *Outliner) outlineChart(o render.Options) (all lang.Outline, _ error) {
	reader := lang.NewReader(lang.Program{FS: o.FS})
	if archive, err := findChart(reader, o.Entry, o.Settings.Helm); err == nil { // rendering reports errors
		o.Entry = archive
	}

	downloads, dirs, _ := tool.ListDependencies(reader, o.Entry)
	if len(downloads) > 0 || o.Settings.Helm.IsRemote() {
		all.Files = append(all.Files, lockfile.Name)
	}
	var err error
	for _, dir := range append(dirs, o.Entry) {
		err = cmp.Or(err, fs.WalkDir(o.FS, dir, func(name string, _ fs.DirEntry, err error) error {
			base := path.Base(name)
			isExtraValues := path.Dir(name) == dir && strings.Contains(base, "values") && base != "values.yaml" && base != "values.schema.json"
			if dir == o.Entry || !isExtraValues { // those of a dependency do not reach its parent
				all.Files = append(all.Files, name)
			}
			return err
		}))
	}
	values := o.Settings.Helm.Values
	o.Settings.Helm, o.Settings.Language, o.Settings.Overrides = lang.HelmSettings{}, "", nil
	o.Settings.Patches = nil
	for _, o.Entry = range values {
		one, err := x.Outline(o)
		if err != nil {
			return all, err
		}
		all.Files, all.Inputs, all.Any = append(all.Files, one.Files...), append(all.Inputs, one.Inputs...), all.Any || one.Any
	}
	slices.Sort(all.Files)
	slices.Sort(all.Inputs)
	return all, err
}

// findChart returns the path of a program's chart: its entry, or the download of a remote chart.
func findChart(reader *lang.Reader, entry string, settings lang.HelmSettings) (string, error) {
	if !settings.IsRemote() {
		return entry, nil
	}

	lock, err := lockfile.Read(reader)
	if err != nil {
		return "", err
	}
	return tool.FindDownload(reader, lock, render.NewChartUse(settings.Remote))
}
