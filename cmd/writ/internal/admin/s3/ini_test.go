package s3

import (
	"reflect"
	"strings"
	"testing"
)

// FuzzParseSections checks that a file means the same after an editor on Windows has saved it.
func FuzzParseSections(f *testing.F) {
	f.Add("[profile \"a b\"] ; comment\nregion = eu-west-1\ns3 =\n  endpoint_url: https://s3.example.com\n")
	f.Add("key=value\n[\n=\n\t:")

	f.Fuzz(func(t *testing.T, text string) {
		want, wantErr := parseSections(text)
		got, err := parseSections("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))
		if (err == nil) != (wantErr == nil) || !reflect.DeepEqual(got, want) {
			t.Errorf("got %q and %v, want %q and %v", got, err, want, wantErr)
		}
	})
}
