//go:build linux

package setup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

func TestResolveVolumes(t *testing.T) {
	root := t.TempDir()
	err := errors.Join(os.MkdirAll(filepath.Join(root, "data/inner"), 0o755), os.WriteFile(filepath.Join(root, "file"), nil, 0o644))
	for name, target := range map[string]string{"host": "/etc", "up": "../..", "magic": "/proc/1/root", "loop": "loop", "alias": "data"} {
		err = errors.Join(err, os.Symlink(target, filepath.Join(root, name)))
	}
	if err != nil {
		t.Fatal(err)
	}

	for _, test := range []struct {
		declared  []string
		mount     string
		want      []ImageVolume
		isRefused bool
	}{
		{declared: []string{"/data/inner", "data/", "/alias"}, want: []ImageVolume{{Path: "/data"}}},
		{declared: []string{"/data"}, mount: "/alias"},
		{declared: []string{"/data/inner"}, mount: "/data"},
		{declared: []string{"/data"}, mount: "/dat", want: []ImageVolume{{Path: "/data"}}},
		{declared: []string{"/host", "../../etc", "/up/etc"}, want: []ImageVolume{{Path: "/etc", IsAbsent: true}}},
		{declared: []string{"/magic/etc", "/dev/shm"}},
		{declared: []string{"/up"}, isRefused: true},
		{declared: []string{"/file"}, isRefused: true},
		{declared: []string{"/loop"}, isRefused: true},
		{declared: []string{"/a\x00"}, isRefused: true},
	} {
		p := Process{ReadOnlyRoot: true}
		if test.mount != "" {
			p.Mounts = []runtime.Mount{{Target: test.mount}}
		}

		got, err := p.ResolveVolumes(root, test.declared)
		if !slices.Equal(got, test.want) || (err != nil) != test.isRefused {
			t.Errorf("%q: got %v, %v; want %v, refused: %t", test.declared, got, err, test.want, test.isRefused)
		}
	}
}
