package api_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

// TestDocs: every field of Writ's own kinds is described.
func TestDocs(t *testing.T) {
	seen := map[reflect.Type]bool{}
	var check func(reflect.Type)
	check = func(s reflect.Type) {
		for s.Kind() == reflect.Pointer || s.Kind() == reflect.Slice || s.Kind() == reflect.Map {
			s = s.Elem()
		}
		if s.Kind() != reflect.Struct || s.PkgPath() != reflect.TypeFor[api.Kind]().PkgPath() || seen[s] {
			return
		}
		seen[s] = true
		docs := api.Docs(s)
		if docs[""] == "" {
			t.Errorf("%s is not described", s.Name())
		}
		for f := range s.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name != "" && name != "metadata" && docs[name] == "" {
				t.Errorf("%s.%s is not described", s.Name(), f.Name)
			}
			check(f.Type)
		}
	}
	for _, k := range api.Kinds {
		check(reflect.TypeOf(k.New()))
	}
	if docs := api.Docs(reflect.TypeFor[api.CustomResourceDefinition]()); docs["spec"] == "" {
		t.Error("definitions are not described")
	}
}
