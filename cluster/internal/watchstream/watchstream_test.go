package watchstream

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func FuzzReader(f *testing.F) {
	for _, seed := range []string{"", "a\nb \nc\n", "a\nb \n", "a\nb \nc", "a\r\n\n", strings.Repeat("x", 4095) + " \n", strings.Repeat("x", 9000) + "\n"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, stream string) {
		want := stream[:strings.LastIndex(strings.ReplaceAll(stream, Continued, ".."), "\n")+1]
		cut := io.MultiReader(strings.NewReader(stream), iotest.ErrReader(io.ErrUnexpectedEOF))
		if got, err := io.ReadAll(NewReader(io.NopCloser(cut))); string(got) != want || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	})
}
