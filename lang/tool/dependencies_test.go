package tool

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/lang"
)

func newReader(files map[string]string) *lang.Reader {
	fsys := fstest.MapFS{}
	for name, text := range files {
		fsys[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return lang.NewReader(lang.Program{FS: fsys})
}

func TestListDependencies(t *testing.T) {
	type files = map[string]string
	formatRemote := func(version string) string {
		return "dependencies: [{name: db, repository: 'https://charts.invalid', version: '" + version + "'}]"
	}
	formatLocal := func(dir string) string {
		return "dependencies: [{name: lib, repository: 'file://" + dir + "'}]"
	}

	for _, c := range []struct {
		name            string
		files           files
		want, wantError string
	}{
		{name: "a download", files: files{"web/Chart.yaml": formatRemote("1.x")}, want: "db@1.x"},
		{name: "the lock decides the version", files: files{"web/Chart.yaml": formatRemote("1.x"), "web/Chart.lock": formatRemote("1.2.3")}, want: "db@1.2.3"},
		{name: "the files of Helm 2", files: files{"web/requirements.yaml": formatRemote("1.x"), "web/requirements.lock": formatRemote("1.2.3")}, want: "db@1.2.3"},
		{name: "a vendored chart", files: files{"web/Chart.yaml": formatRemote("1.x"), "web/charts/copy/Chart.yaml": "name: db"}},
		{name: "helm ignores a directory", files: files{"web/Chart.yaml": formatRemote("1.x"), "web/charts/_db/Chart.yaml": "name: db"}, want: "db@1.x"},
		{name: "a directory and its needs", files: files{"web/Chart.yaml": formatLocal("../lib"), "lib/Chart.yaml": formatRemote("2.x")}, want: "db@2.x lib"},
		{name: "an outdated lock", files: files{"web/Chart.yaml": formatRemote("2.x"), "web/Chart.lock": formatRemote("1.2.3")}, wantError: "has no version"},
		{name: "a cycle", files: files{"web/Chart.yaml": formatLocal("../lib"), "lib/Chart.yaml": formatLocal("../web")}, wantError: "web -> lib -> web"},
		{name: "a missing directory", files: files{"web/Chart.yaml": formatLocal("../lib")}, wantError: "lib/Chart.yaml"},
		{name: "a directory outside the module", files: files{"web/Chart.yaml": formatLocal("../../lib")}, wantError: "outside"},
	} {
		t.Run(c.name, func(t *testing.T) {
			downloads, dirs, err := ListDependencies(newReader(c.files), "web")
			if (err != nil) != (c.wantError != "") || !strings.Contains(fmt.Sprint(err), c.wantError) {
				t.Fatalf("got the error %v, want %q", err, c.wantError)
			}

			var got []string
			for _, d := range downloads {
				got = append(got, d.Name+"@"+d.Constraint)
			}
			got = append(got, dirs...)

			if !slices.Equal(got, strings.Fields(c.want)) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestValidateSchemaStaysOffline(t *testing.T) {
	for _, c := range []struct {
		name, schema string
		isValid      bool
	}{
		{"a standard draft", `{"$schema": "http://json-schema.org/draft-07/schema#"}`, true},
		{"a local reference", `{"items": {"$ref": "#/$defs/port"}}`, true},
		{"a property named $ref", `{"properties": {"$ref": {"type": "string"}}}`, true},
		{"a nested URL", `{"allOf": [{"$ref": "https://schemas.invalid/a.json"}]}`, false},
		{"a file", `{"$ref": "other.json"}`, false},
		{"invalid JSON", `{`, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			if err := validateSchema("values.schema.json", []byte(c.schema)); (err == nil) != c.isValid {
				t.Errorf("got the error %v, want valid: %t", err, c.isValid)
			}
		})
	}
}
