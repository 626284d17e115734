package project_test

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/cache"
	"github.com/writ-dev/writ/render/project"
)

func ExampleLoad() {
	config := project.Config{Path: "testdata/shop",
		Environments: []string{"prod"}}
	result, err := project.Load(context.Background(), config)
	if err != nil {
		diag.Print(os.Stdout, err)
		return
	}
	for _, d := range result.Environments[0].Documents {
		fmt.Println(d.Object.Key())
	}
	// Output: ConfigMap shop/web
}

func TestLoad(t *testing.T) {
	for _, tt := range []struct {
		name, team string
		config     project.Config
		wantErr    string
	}{
		{"valid", "web", project.Config{}, ""},
		{"policy", "", project.Config{}, `^testdata.shop.main.jsonnet:1:.*a team is required`},
		{"raw positions", "", project.Config{RawErrors: true}, `^main.jsonnet:1:`},
		{"skip policies", "", project.Config{Mode: project.SkipPolicies}, ""},
		{"invalid label", "a b", project.Config{Mode: project.SkipPolicies}, "labels"},
		{"skip checks", "a b", project.Config{Mode: project.SkipChecks}, ""},
		{"missing policy", "web", project.Config{Policies: []string{"none.yaml"}}, "no such policy file"},
		{"missing search path", "web", project.Config{Search: []string{"none"}}, "no such directory"},
		{"prove in process", "web", project.Config{Prove: true}, "requires Workers"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := tt.config
			c.Path, c.DefaultToAll, c.Inputs = "testdata/shop", true, map[string]string{"team": tt.team}
			_, err := project.Load(t.Context(), c)
			if (err == nil) != (tt.wantErr == "") || !regexp.MustCompile(tt.wantErr).MatchString(fmt.Sprint(err)) {
				t.Errorf("got error %v, want %q", err, tt.wantErr)
			}
		})
	}
}

func TestOnErrorKeepsOtherEnvironments(t *testing.T) {
	var failed []string
	c := project.Config{Path: "testdata/shop", OnError: func(name string, _ diag.List) { failed = append(failed, name) },
		DefaultToAll: true}
	r, err := project.Load(t.Context(), c)
	if err != nil || len(r.Environments) != 2 || !slices.Equal(failed, []string{"dev"}) {
		t.Errorf("got %+v, %v; failed environments: %v", r, err, failed)
	}
}

func TestEncodeCachesPerEnvironment(t *testing.T) {
	dir, calls := t.TempDir(), 0
	c := project.Config{Path: "testdata/shop",
		OpenCache: func() (*cache.Cache, error) { return cache.Open(dir, "test") }}
	for _, name := range []string{"dev", "prod", "dev"} {
		c.Environments = []string{name}
		p, err := project.Open(c)
		if err != nil {
			t.Fatal(err)
		}
		got, err := p.Encode(t.Context(), "name", func(r *project.Result) ([]byte, error) {
			calls++
			return []byte(r.Environments[0].Spec.Name), nil
		})
		if err != nil || string(got) != name || calls > 2 {
			t.Errorf("%s: got %q, %v after %d calls", name, got, err, calls)
		}
	}
}
