package render

import (
	"bytes"
	"context"
	"maps"
	"path"
	"slices"
	"sort"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet"
)

// probeLineEndings finds CRLF that changes a program's value indirectly, as through a
// template, a hash or a condition. It evaluates the program again with LF in the files
// that are not reported yet, and warns of the first one that makes a difference.
func probeLineEndings(ctx context.Context, o Options, result *lang.Result, reported diag.List) diag.List {
	if _, isDebugged := o.Evaluators[Jsonnet].(*jsonnet.Debugging); isDebugged {
		return nil // it would stop at each breakpoint again
	}

	converted := convertReadsToLF(o, result.Reads)
	for _, d := range reported {
		delete(converted, d.Pos.File)
	}
	if len(converted) == 0 {
		return nil
	}

	files := slices.Sorted(maps.Keys(converted))
	want := encode(result.Value)
	differsWithFirst := func(count int) bool {
		probe := o
		probe.Trace = func(lang.Trace) {}
		probe.Overlay = map[string][]byte{}
		maps.Copy(probe.Overlay, o.Overlay)
		for _, file := range files[:count] {
			probe.Overlay[file] = converted[file]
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

// convertReadsToLF returns the text files among reads that have CRLF, with LF.
func convertReadsToLF(o Options, reads []lang.Read) map[string][]byte {
	reader := lang.NewReader(lang.Program{FS: o.FS, Overlay: o.Overlay, Still: o.Still, Shared: o.Shared})
	converted := map[string][]byte{}

	for _, r := range reads {
		isProjectFile := r.Path() == r.File && !lang.IsLibrary(r.File) && !lang.IsTool(r.File)
		if !isProjectFile || path.Ext(r.File) == ".cue" { // CUE discards carriage returns
			continue
		}

		data, _ := reader.ReadFile(r.File) // a file that was looked for may be absent
		if text := lang.ConvertToLF(data); len(text) < len(data) && !lang.IsBinary(data) {
			converted[r.File] = text
		}
	}
	return converted
}
