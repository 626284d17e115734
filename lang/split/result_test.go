package split

import (
	"testing"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

func FuzzDecodeResult(f *testing.F) {
	pos := diag.Position{File: "a.cue", Line: 3, Column: 1}
	result := Result{Fields: []lang.Field{{Name: "a", Pos: pos}}, Warnings: diag.List{{Pos: pos}}}
	seed, err := result.Encode([]int{2}, func(diag.Position) int { return 0 })
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)

	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := decodeResult(data)
		if err != nil {
			return
		}

		encode := func(r *Result) string {
			return string(lang.Value{Kind: lang.Object, Fields: r.Fields}.AppendBinary(nil))
		}
		before := encode(r)

		back := r.moveTo([]int{9}).moveTo(r.lines)
		if encode(r) != before || encode(back) != before {
			t.Error("moving a result and back has changed it")
		}
	})
}
