package render

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sort"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet"
)

// probeLineEndings finds CRLF that changes a program's value indirectly, as through a
// template, a hash or a condition. It evaluates the program again with LF in the files
// that are not reported yet, and warns of the first one that makes a difference.
func probeLineEndings(ctx context.Context, o Options, value lang.Value, crlfFiles map[string][]byte, reported diag.List) diag.List {
	if _, isDebugged := o.Evaluators[Jsonnet].(*jsonnet.Debugging); isDebugged {
		return nil // it would stop at each breakpoint again
	}

	unreported := maps.Clone(crlfFiles)
	for _, d := range reported {
		delete(unreported, d.Pos.File)
	}
	if len(unreported) == 0 {
		return nil
	}

	files := slices.Sorted(maps.Keys(unreported))
	want := encode(value)
	differsWithFirst := func(count int) bool {
		probe := o
		probe.Trace = func(lang.Trace) {}
		probe.Overlay = map[string][]byte{}
		maps.Copy(probe.Overlay, o.Overlay)
		for _, file := range files[:count] {
			probe.Overlay[file] = lang.ConvertToLF(crlfFiles[file])
		}

		got, err := Evaluate(ctx, probe)
		return err != nil || !bytes.Equal(encode(got), want)
	}

	if !differsWithFirst(len(files)) {
		return nil
	}
	count := sort.Search(len(files), differsWithFirst)
	if count == 0 || ctx.Err() != nil { // the line endings are not the cause
		return nil
	}

	return diag.List{{
		Code: lang.CodeCarriageReturn, Pos: diag.Position{File: files[count-1]},
		Message: "its CRLF line endings change the result, so a checkout with LF renders another value",
		Hint:    carriageReturnHint,
	}}
}
