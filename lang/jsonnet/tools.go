package jsonnet

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"text/template"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"
	"github.com/huandu/xstrings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/tool"
)

// toolParameters are those of Tanka's native functions that run a tool.
var toolParameters = map[string]ast.Identifiers{"helmTemplate": {"name", "chart", "opts"}, "kustomizeBuild": {"path", "opts"}}

// toolOptions is the opts parameter. As in Tanka, unknown fields are ignored.
type toolOptions struct {
	CalledFrom, NameFormat, Namespace, KubeVersion        string
	APIVersions                                           []string
	Values                                                map[string]json.RawMessage
	IncludeCRDs, SkipTests, NoHooks, SkipSchemaValidation bool
}

// toolCalls serves those functions during one evaluation.
type toolCalls struct {
	run     func(args []any, o toolOptions) (tool.Renderings, error)
	results map[string]toolResult // by arguments
	pass    int                   // which of a chart's two renderings is returned
	failure error                 // of the last call; go-jsonnet keeps only its text
}

type toolResult struct {
	renderings tool.Renderings
	namespace  string
	err        error
}

// registerTools adds the functions to the VM, and lists all natives in k.natives.
func (k *kept) registerTools() {
	k.natives = maps.Clone(nativeFunctions)
	for name, parameters := range toolParameters {
		k.natives[name] = &jsonnet.NativeFunction{Name: name, Params: parameters, Func: k.tools.callTool}
		k.vm.NativeFunction(k.natives[name])
	}
}

// resetTools prepares for another program.
func (k *kept) resetTools(ctx context.Context, r *lang.Reader) {
	if len(k.tools.results) > 0 {
		k.forget() // a kept import would hide the chart from this program's read set
	}
	k.tools = toolCalls{results: map[string]toolResult{}, run: func(args []any, o toolOptions) (tool.Renderings, error) {
		return runTool(ctx, r, args, o)
	}}
}

// runTool builds a kustomization if args is a path, and a chart if it is a name and a path.
func runTool(ctx context.Context, r *lang.Reader, args []any, o toolOptions) (tool.Renderings, error) {
	name, isName := args[0].(string)
	dir, isPath := args[len(args)-1].(string)
	if !isName || !isPath {
		return tool.Renderings{}, errors.New("the arguments before opts must be strings")
	}
	dir = path.Join(path.Dir(o.CalledFrom), dir)
	if len(args) == 1 {
		documents, err := tool.BuildKustomization(ctx, r, dir)
		return tool.Renderings{documents, documents}, err
	}
	values, _ := json.Marshal(o.Values) // it was decoded from JSON
	return tool.RenderChart(ctx, r, tool.Chart{Path: dir, Values: [][]byte{values}, SkipTests: o.SkipTests, NoHooks: o.NoHooks, Settings: lang.HelmSettings{
		Release: name, Namespace: o.Namespace, KubeVersion: o.KubeVersion, APIVersions: o.APIVersions,
		SkipCRDs: !o.IncludeCRDs, SkipSchemaValidation: o.SkipSchemaValidation,
	}})
}

func (t *toolCalls) callTool(args []any) (any, error) {
	text, _ := json.Marshal(args[len(args)-1]) // Jsonnet passes only JSON
	args = args[:len(args)-1]
	o := toolOptions{IncludeCRDs: true}
	if err := json.Unmarshal(text, &o); err != nil {
		return nil, fmt.Errorf("invalid opts: %w", err)
	}
	if o.CalledFrom == "" {
		return nil, errors.New("opts.calledFrom is required: set it to std.thisFile")
	}
	key := fmt.Sprintf("%q%s", args, text)
	result, ok := t.results[key]
	if !ok {
		result.renderings, result.err = t.run(args, o)
		result.namespace = o.Namespace
		t.results[key] = result
	}
	if t.failure = result.err; t.failure != nil {
		return nil, t.failure
	}
	return nameDocuments(result.renderings[t.pass], o.NameFormat)
}

// listChartObjects returns Result.ChartObjects.
func (t *toolCalls) listChartObjects() (objects []lang.ChartObject) {
	for _, key := range slices.Sorted(maps.Keys(t.results)) {
		result := t.results[key]
		for _, d := range result.renderings[0] {
			if result.namespace != "" && d.Get("metadata", "namespace").Text == "" {
				objects = append(objects, lang.ChartObject{Kind: d.Get("kind").Text, Name: d.Get("metadata", "name").Text, Namespace: result.namespace})
			}
		}
	}
	return objects
}

// nameFunctions are the Sprig functions that nameFormat supports.
var nameFunctions = template.FuncMap{
	"snakecase": xstrings.ToSnakeCase, "kebabcase": xstrings.ToKebabCase, "camelcase": xstrings.ToPascalCase,
	"lower": strings.ToLower, "upper": strings.ToUpper,
	"replace": func(old, with, s string) string { return strings.ReplaceAll(s, old, with) },
	"default": func(fallback, v any) any {
		if set, _ := template.IsTrue(v); set {
			return v
		}
		return fallback
	},
}

// nameDocuments makes an object of documents, with keys such as config_map_web.
func nameDocuments(documents []lang.Value, format string) (map[string]any, error) {
	t, err := template.New("nameFormat").Funcs(nameFunctions).Parse(cmp.Or(format, `{{snakecase (print .kind "_" .metadata.name)}}`))
	if err != nil {
		return nil, err
	}
	named := map[string]any{}
	for _, d := range documents {
		var name strings.Builder
		data := plainData(d)
		if err := t.Execute(&name, data); err != nil {
			return nil, err
		}
		if named[name.String()] != nil {
			return nil, fmt.Errorf("two documents get the key %q: set opts.nameFormat to a template that includes .metadata.namespace", name.String())
		}
		named[name.String()] = data
	}
	return named, nil
}

// restoreFailure returns the tool's own diagnostics, if d stems from them.
func (t *toolCalls) restoreFailure(d diag.Diagnostic) diag.List {
	problems, _ := errors.AsType[diag.List](t.failure)
	problems = slices.Clone(problems)
	for i := range problems {
		problems[i].Notes = slices.Concat([]diag.Note{{Pos: d.Pos, Text: "called from here"}}, d.Notes)
	}
	return problems
}

// verifyCharts fails if a field that a chart renders differently each time affects
// the program's value. A program may override or drop such a field.
func (e *evaluation) verifyCharts(first lang.Value) error {
	t := &e.kept.tools
	var unstable diag.List
	for _, r := range t.results {
		unstable = append(unstable, diag.From(r.renderings.Verify())...)
	}
	if len(unstable) == 0 {
		return nil
	}
	e.resetValues()
	t.pass = 1
	second, _, err := e.evaluate()
	if err != nil || !slices.Equal(first.AppendJSON(nil), second.AppendJSON(nil)) {
		return unstable.Err()
	}
	return nil
}
