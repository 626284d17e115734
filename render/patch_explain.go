package render

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/patch"
)

// DocumentField names a field of a rendered document.
type DocumentField struct {
	// Document is the document's [Origin.Path].
	Document string
	// Path is the field's path in the document, without selectors.
	Path string
}

// history holds a document as the program wrote it, and then after each patch that matches it.
// The program's values have their paths in place of their positions, which need not be unique.
type history []patch.Stage

// pathMarker starts a position's file that is a path in the unpatched document.
const pathMarker = "\x00"

// PatchHistories has the histories of a program's patched documents, by their paths.
type PatchHistories map[string]history

// TraceField returns the steps of the patches that set a field, the last one first, and the
// field's path in the document as the program wrote it, if it is there.
func (h PatchHistories) TraceField(f DocumentField) (steps []lang.Step, path string, isInProgram bool) {
	return h[f.Document].traceField(f.Path)
}

// ReplayPatches applies the patches again to the result of a program.
func ReplayPatches(o Options, language Language, result *lang.Result) (PatchHistories, error) {
	o.Entry = cmp.Or(o.Entry, ".")
	c, _, err := newCollector(o, language)
	if err != nil {
		return nil, err
	}
	c.history = map[string]history{}
	_, _ = c.collect(result.Value, language, o) // rendering has reported the errors
	return c.history, nil
}

func (c *collector) recordHistory(document lang.Value, path string) {
	marked := markPaths(document, "")
	stages, _ := c.patches.Apply(marked, c.findNamespace) // rendering has reported the error
	if len(stages) > 0 {
		c.history[path] = append(history{{Value: marked}}, stages...)
	}
}

func markPaths(v lang.Value, path string) lang.Value {
	v.Pos = diag.Position{File: pathMarker + path}

	v.Items = slices.Clone(v.Items)
	for i, item := range v.Items {
		v.Items[i] = markPaths(item, lang.JoinIndex(path, i))
	}

	v.Fields = slices.Clone(v.Fields)
	for i, f := range v.Fields {
		v.Fields[i].Value = markPaths(f.Value, lang.JoinField(path, f.Name))
	}
	return v
}

// traceField returns a step for each patch that has changed a field, and the path that the
// field had in the program's document, if it was there.
func (h history) traceField(path string) (steps []lang.Step, programPath string, isInProgram bool) {
	for i := len(h) - 1; i > 0; i-- {
		after, _ := h[i].Value.At(path)
		earlierPath, existed := findEarlierPath(h[i-1].Value, h[i].Value, path)
		before, _ := h[i-1].Value.At(earlierPath)

		isUnchanged := existed && before.Pos == after.Pos && bytes.Equal(encode(before), encode(after))
		if !isUnchanged {
			step := lang.Step{Kind: lang.StepPatch, Effect: lang.Gives, Pos: after.Pos}
			if after.Pos == before.Pos || strings.HasPrefix(after.Pos.File, pathMarker) { // only a part has changed
				step.Pos = h[i].Pos
			}
			if len(steps) > 0 {
				step.Effect = lang.Overridden
			}

			step.Show(after)
			steps = append(steps, step)
		}

		if !existed {
			return steps, "", false
		}
		path = earlierPath
	}
	return steps, path, true
}

// findEarlierPath returns the path that a field had before a patch, which may have moved it or
// shifted the items of a list. It starts from the nearest value around the field that the
// patch has kept.
func findEarlierPath(before, after lang.Value, path string) (string, bool) {
	elements, _ := lang.SplitPath(path)
	for depth := len(elements); depth >= 0; depth-- {
		around, _ := after.Inside(elements[:depth])
		if start, ok := findSameValue(before, around, lang.JoinPath(elements[:depth])); ok {
			startElements, _ := lang.SplitPath(start)
			earlier := slices.Concat(startElements, elements[depth:])
			_, exists := before.Inside(earlier)
			return lang.JoinPath(earlier), exists
		}

		if depth > 0 && elements[depth-1].Index >= 0 { // a new item overrides no item of its index
			return "", false
		}
	}
	return "", false
}

// findSameValue returns the path of the value in a document that has the position of v.
func findSameValue(document, v lang.Value, likelyPath string) (string, bool) {
	isSame := func(other lang.Value) bool {
		return other.Pos == v.Pos && other.Kind == v.Kind && other.Text == v.Text
	}
	if other, ok := document.At(likelyPath); ok && isSame(other) {
		return likelyPath, true
	}

	for path, other := range document.All() {
		if isSame(other) {
			return path, true
		}
	}
	return "", false
}
