package image

import (
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
)

func TestLocateImage(t *testing.T) {
	for _, test := range []struct{ mirrors, ref, want string }{
		{"", "redis", "index.docker.io/library/redis:latest"},
		{"docker.io=hub.test, *=all.test/cache/", "redis:8", "hub.test/library/redis:8"},
		{"docker.io=hub.test, *=all.test/cache/", "a.test/b/c", "all.test/cache/b/c:latest"},
		{"docker.io=http://hub:5000", "a.test/b/c", "a.test/b/c:latest"},
		{"docker.io", "redis", ""}, {"*=", "redis", ""}, {"*=ftp://a.test", "redis", ""},
		{"docker.io=a.test,index.docker.io=b.test", "redis", ""},
	} {
		t.Setenv(MirrorsEnv, test.mirrors)
		at, err := locateImage(test.ref)
		if (err != nil) != (test.want == "") || err == nil && at.actual.Name() != test.want {
			t.Errorf("%+v: got %v, %v", test, at.actual, err)
		}
	}
}

func TestMatchesRepository(t *testing.T) {
	for _, test := range []struct {
		pattern, repo string
		want          bool
	}{
		{"https://index.docker.io/v1/", "redis", true}, {"docker.io", "team/app", true},
		{"*.b.test", "a.b.test/app", true}, {"*.test", "a.b.test/app", false},
		{"a.*", "a.test:5000/app", false}, {"a.test:5000", "a.test:5000/app", true},
		{"a.test/team", "a.test/team/app", true}, {"a.test/team", "a.test/teams/app", false},
	} {
		repo, err := name.NewRepository(test.repo)
		if err != nil || matchesRepository(test.pattern, repo) != test.want {
			t.Errorf("%+v failed: %v", test, err)
		}
	}
}

func FuzzParseMirrors(f *testing.F) {
	f.Add("docker.io=127.0.0.1:5000,*=http://a.test/b")
	f.Fuzz(func(t *testing.T, setting string) {
		mirrors, _ := parseMirrors(setting)
		for from, m := range mirrors {
			if host := m.registry.Name(); from == "" || host == "" || strings.Contains(host, "/") {
				t.Errorf("%q maps to %q", from, host)
			}
		}
	})
}
