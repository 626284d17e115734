package sops

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/writ-dev/writ/internal/confine"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestConfinedWithGivenKeys(t *testing.T) {
	if err := confine.CheckSupport(); err != nil {
		testenv.SkipOrFail(t, err.Error(), "use Linux 5.13 or later with Landlock enabled")
	}
	dir := t.TempDir()
	script := "#!/bin/sh\nread -r text <" + dir + "/private\necho \"$text,$TOKEN,$SOPS_AGE_KEY\"\n"
	for name, text := range map[string]string{"sops": script, "private": "file\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir)
	t.Setenv("TOKEN", "token")
	t.Setenv("SOPS_AGE_KEY", "own")
	for want, keys := range map[string][]string{"file,token,own\n": nil, ",,given\n": {"given"}} {
		if got, err := (&File{Name: "a.yaml"}).runSops(t.Context(), "json", keys); err != nil || string(got) != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}
