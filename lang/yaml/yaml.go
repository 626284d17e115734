// Package yaml reads YAML and JSON written for kubectl as a program without
// any logic.
//
// An entry that is a file is the documents in it; one that is a directory is
// the documents of its *.yaml, *.yml and *.json files in name order, without hidden
// ones, those that describe a program and, as for `kubectl apply -f`, without its
// subdirectories. The value is always a list of documents. Empty documents, and those
// that are null or only comments, are left out.
//
// Scalars mean what they mean to kubectl (YAML 1.1): yes, no, on, off, y and n
// without quotes are booleans, and 0755 is 493. But keys are always strings,
// as written: "on:" and "y:" stay what they are. Numbers are exact. Refused,
// with positions: duplicate keys, infinities and NaN, unknown tags, invalid
// UTF-8, merges that kubectl resolves differently from YAML, aliases that expand to
// more than maxAliased nodes, and nesting deeper than lang.MaxDepth.
//
// There are no expressions: values are looked at by their paths.
//
// Explanations tell the aliases, anchors and merges that a value came through,
// and the values that a merge would have brought in if the mapping, or an
// earlier merge, did not have the key.
package yaml

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Holds reports whether a file of a directory, by its name, holds documents. Those that
// describe a program are not part of one, and hidden ones are how other tools are set up.
func Holds(name string) bool {
	switch name {
	case "writ.yaml", "jsonnetfile.json", "jsonnetfile.lock.json":
		return false
	}
	return name[0] != '.' && HasExtension(name)
}

// HasExtension reports whether a name ends in .yaml, .yml or .json, in lower case.
func HasExtension(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name))
}

// Evaluator is the YAML and JSON front end. The zero value is ready to use and
// safe for concurrent use.
type Evaluator struct{}

var _ lang.Evaluator = Evaluator{}

// Eval satisfies lang.Evaluator.
func (Evaluator) Eval(ctx context.Context, p lang.Program) (result *lang.Result, err error) {
	// The YAML parser has panicked on crafted input before.
	defer func() {
		if r := recover(); r != nil {
			result, err = nil, diag.List{{
				Code: "YAML000", Pos: diag.Position{File: p.Entry},
				Message: fmt.Sprintf("the YAML parser failed: %v", r),
			}}
		}
	}()
	if err := refuseInputs(p.Inputs); err != nil {
		return nil, err
	}
	if p.Expression != "" {
		return nil, diag.List{{
			Code: "YAML007", Pos: diag.Position{File: lang.ExpressionFile}, Message: "YAML has no expressions", Hint: "name a value by its path, such as [0].metadata.name",
		}}
	}
	reader := lang.NewReader(p)
	files, err := entryFiles(reader, p)
	if err != nil {
		return nil, err
	}
	value := lang.Value{Kind: lang.List, Pos: diag.Position{File: p.Entry}, Items: []lang.Value{}}
	overrides := p.Settings.Overrides
	var problems diag.List
	var sources []source
	for _, name := range files {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		data, err := reader.ReadFile(name)
		if err != nil {
			problems = append(problems, lang.Failure(diag.Position{}, name, err)...)
			continue
		}
		parsed, err := parseFile(name, data, true)
		if overrides != nil && overrides.AreValues && isDuplicate(err) {
			var warnings diag.List
			parsed.documents, warnings, err = ParseValues(name, data)
			reader.Warn(warnings...)
		}
		problems = append(problems, diag.From(err)...)
		sources = append(sources, source{name, data, len(value.Items), parsed.isJSON})
		value.Items = append(value.Items, parsed.documents...)
	}
	if err := problems.Err(); err != nil {
		return nil, err
	}

	result = &lang.Result{Value: value, Reads: reader.Reads(), CRLFFiles: reader.ListCRLFFiles(), Warnings: reader.Warnings()}
	if overrides == nil || len(overrides.Documents) == 0 {
		result.Explained = explain(p.Explain, value, sources)
		return result, nil
	}

	result.Value.Items = append(value.Items, overrides.Documents...)
	for _, at := range p.Explain {
		result.Explained = append(result.Explained, lang.Located(result.Value, at, "a controller generates the document"))
	}
	return result, nil
}

func refuseInputs(inputs map[string]string) error {
	var problems diag.List
	for name := range inputs {
		problems = append(problems, lang.UnknownInput(name, nil, "YAML takes no inputs; use CUE or Jsonnet"))
	}
	slices.SortFunc(problems, func(a, b diag.Diagnostic) int { return len(a.Message) - len(b.Message) })
	return problems.Err()
}

func entryFiles(reader *lang.Reader, p lang.Program) ([]string, error) {
	if o := p.Settings.Overrides; o != nil {
		return o.Files, nil
	}
	entry := p.Entry
	info, err := reader.Stat(entry)
	if err != nil {
		return nil, lang.Failure(diag.Position{}, entry, err)
	}
	if !info.IsDir() {
		return []string{entry}, nil
	}
	entries, err := reader.ReadDir(entry)
	if err != nil {
		return nil, lang.Failure(diag.Position{}, entry, err)
	}
	var files []string
	for _, e := range entries {
		name := path.Join(entry, e.Name())
		if !e.IsDir() && Holds(e.Name()) && !slices.Contains(p.Settings.Omitted, name) && !isSavedPlan(reader, name) {
			files = append(files, name)
		}
	}
	if len(files) == 0 {
		return nil, diag.List{{
			Code: "YAML001", Message: "no .yaml, .yml or .json files in " + entry,
			Hint: "name the directory that holds them; subdirectories are not searched",
		}}
	}
	return files, nil
}

// isSavedPlan reports whether a file is from 'writ plan --out'. The objects in it are no manifests.
func isSavedPlan(reader *lang.Reader, name string) bool {
	text, _ := reader.ReadFile(name) // parsing reports the error
	return bytes.HasPrefix(text, []byte(`{"format":"writ.dev/plan/`))
}
