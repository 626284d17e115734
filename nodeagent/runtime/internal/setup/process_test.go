//go:build linux

package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

func TestMergeCommand(t *testing.T) {
	img := image.Config{Entrypoint: []string{"entry"}, Cmd: []string{"cmd", "x"}}
	for _, test := range []struct {
		name          string
		command, args []string
		img           image.Config
		want          []string
	}{
		{"image alone", nil, nil, img, []string{"entry", "cmd", "x"}},
		{"args", nil, []string{"a"}, img, []string{"entry", "a"}},
		{"command", []string{"c"}, nil, img, []string{"c"}},
		{"both", []string{"c"}, []string{"a"}, img, []string{"c", "a"}},
		{"cmd alone", nil, nil, image.Config{Cmd: []string{"only"}}, []string{"only"}},
		{"nothing", nil, nil, image.Config{}, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			s, err := MergeProcess(runtime.ContainerConfig{Command: test.command, Args: test.args}, test.img, "h")
			if (err != nil) != (test.want == nil) {
				t.Fatalf("error %v", err)
			}
			if err == nil {
				if diff := cmp.Diff(test.want, s.Argv); diff != "" {
					t.Error(diff)
				}
			}
		})
	}
}

func TestMergeRest(t *testing.T) {
	img := image.Config{Cmd: []string{"x"}, Env: []string{"A=image", "PATH=/image", "B=image"}, WorkingDir: "/image"}
	s, err := MergeProcess(runtime.ContainerConfig{
		Env: []string{"B=own", "C=1", "C=2", "nothing", "=bad"}, WorkingDir: "rel/../dir",
		Mounts: []runtime.Mount{{Source: "/s1", Target: "/a/b/c"}, {Source: "/s2", Target: "/a/"}, {Source: "/s3", Target: "/x/../a/b"}},
	}, img, "host")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"PATH=/image", "A=image", "B=own", "HOSTNAME=host", "C=2"}, s.Env); diff != "" {
		t.Errorf("environment:\n%s", diff)
	}
	if s.Dir != "/dir" {
		t.Errorf("working directory %q", s.Dir)
	}
	var targets []string
	for _, m := range s.Mounts {
		targets = append(targets, m.Target)
	}
	if diff := cmp.Diff([]string{"/a", "/a/b", "/a/b/c"}, targets); diff != "" {
		t.Errorf("mounts:\n%s", diff)
	}
	for name, c := range map[string]runtime.ContainerConfig{
		"mount at root":        {Mounts: []runtime.Mount{{Source: "/s", Target: "/x/.."}}},
		"mount in proc":        {Mounts: []runtime.Mount{{Source: "/s", Target: "/proc/sys"}}},
		"relative source":      {Mounts: []runtime.Mount{{Source: "s", Target: "/s"}}},
		"NUL byte":             {Args: []string{"a\x00b"}},
		"zero byte in setting": {Env: []string{"A=secret\x00"}},
	} {
		if _, err := MergeProcess(c, img, "h"); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got the error %v", name, err)
		}
	}
}

func TestMergeUser(t *testing.T) {
	id := func(n int64) *int64 { return &n }
	for _, test := range []struct {
		name        string
		image       string
		user, group *int64
		nonRoot     bool
		want, err   string
	}{
		{name: "nothing"},
		{name: "image", image: "app:staff", want: "app:staff"},
		{name: "image by number", image: "1000", nonRoot: true, want: "1000"},
		{name: "own user", image: "app:staff", user: id(5), want: "5"},
		{name: "own group", image: "app:staff", group: id(7), want: "app:7"},
		{name: "group alone", group: id(7), want: "0:7"},
		{name: "both", user: id(5), group: id(7), nonRoot: true, want: "5:7"},
		{name: "root by default", nonRoot: true, err: "must not run as root"},
		{name: "root by image", image: "0:5", nonRoot: true, err: "must not run as root"},
		{name: "root by own choice", image: "app", user: id(0), nonRoot: true, err: "must not run as root"},
		{name: "unknown name", image: "app", nonRoot: true, err: "non-numeric"},
		{name: "negative", user: id(-1), err: "-1 is not a user"},
		{name: "too large", group: id(1 << 31), err: "is not a user or group"},
	} {
		t.Run(test.name, func(t *testing.T) {
			got, err := mergeUser(runtime.ContainerConfig{User: test.user, Group: test.group, RunAsNonRoot: test.nonRoot}, test.image)
			if test.err != "" {
				if err == nil || !strings.Contains(err.Error(), test.err) {
					t.Errorf("error %v, want one with %q", err, test.err)
				}
				return
			}
			if err != nil || got != test.want {
				t.Errorf("got %q, %v; want %q", got, err, test.want)
			}
		})
	}
}

func FuzzParseSignal(f *testing.F) {
	known := map[string]unix.Signal{"": 15, "SIGQUIT": 3, "int": 2, "9": 9, "SIGRTMIN+3": 37, "SIGRTMAX-1": 63, "RTMAX+1": 0, "0": 0, "SIG": 0}
	for s := range known {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		got, err := ParseSignal(s)
		if want, ok := known[s]; ok && got != want || (err == nil) != (got >= 1 && got <= 64) {
			t.Errorf("parseSignal(%q) = %d, %v", s, got, err)
		}
	})
}

// FuzzLookupEntry reads whatever an image may have for /etc/passwd.
func FuzzLookupEntry(f *testing.F) {
	f.Add("root:x:0:0:root:/root:/bin/sh\n")
	f.Add(":::::::\nx:x:99999999999999999999:0:::\na:b:-1:2:c:d:e\n")
	f.Fuzz(func(t *testing.T, text string) {
		file := filepath.Join(t.TempDir(), "passwd")
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		entry, err := lookupEntry("/", file, 7, func(f []string) bool { return f[0] != "" })
		if err == nil && entry != nil && len(entry) < 7 {
			t.Errorf("entry %q", entry)
		}
	})
}
