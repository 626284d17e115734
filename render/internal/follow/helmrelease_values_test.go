package follow

import (
	"slices"
	"testing"

	"github.com/writ-dev/writ/lang"
)

func FuzzTargetPath(f *testing.F) {
	f.Add(`a.b\.c[1].d`)
	f.Fuzz(func(t *testing.T, text string) {
		p := parseTargetPath(text)
		v := lang.NewString("set")
		for _, key := range slices.Backward(p.keys) {
			v = lang.Value{}.With(key, v)
		}
		if p.isReplacedBy(lang.Value{}) || p.isReplacedBy(v) != (len(p.keys) > 0) {
			t.Errorf("%q has the keys %q", text, p.keys)
		}
	})
}
