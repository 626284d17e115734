package stdlib_test

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

// populateRun is an image's directory and a volume, with the script of the init container.
type populateRun struct {
	script, image, volume string
}

func newPopulateRun(t *testing.T) populateRun {
	r := populateRun{image: t.TempDir(), volume: t.TempDir()}
	for _, d := range renderFile(t, "populate/app.cue", nil).Documents {
		if template, _ := api.PodTemplate(d.Object); template != nil {
			r.script = strings.ReplaceAll(template.Spec.InitContainers[0].Command[2], "/.writ-volume", r.volume)
		}
	}

	writeTree(t, r.image, map[string]string{"-a": "1", ".hidden": "2", "dir/b c": "3"})
	return r
}

// start runs the script after some shell code.
func (r populateRun) start(pod, prelude string) (string, error) {
	cmd := exec.Command("sh", "-c", prelude+"\n"+r.script, "populate", r.image)
	cmd.Env = append(os.Environ(), "POD_UID="+pod)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (r populateRun) expect(t *testing.T, want map[string]string) {
	t.Helper()
	if out, err := r.start("last", ""); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if got := readTree(t, r.volume); !maps.Equal(got, want) {
		t.Errorf("the volume has %v, want %v", got, want)
	}
}

func TestPopulateCopiesOnce(t *testing.T) {
	r := newPopulateRun(t)
	owner := os.Getuid()
	if owner == 0 {
		owner = 70
	}
	if err := os.Chown(r.image, owner, -1); err != nil {
		t.Fatal(err)
	}

	r.expect(t, readTree(t, r.image))
	if info, err := os.Stat(r.volume); err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != owner {
		t.Errorf("the volume does not belong to %d: %v", owner, err)
	}

	data := readTree(t, r.volume)
	writeTree(t, r.image, map[string]string{"-a": "new", "added": "new"})
	r.expect(t, data)
}

// With fsGroup, a volume belongs to root, and its group may write to it.
func TestPopulateWithoutRoot(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can run the script as another user")
	}

	r := newPopulateRun(t)
	pod := renderRestricted(t, "Worker", "worker", populatedMount)[0].Spec
	user := &syscall.Credential{Uid: uint32(*pod.SecurityContext.RunAsUser), Groups: []uint32{uint32(*pod.SecurityContext.FSGroup)}, Gid: 1}
	must(t, os.Chmod(filepath.Dir(r.volume), 0o755))
	must(t, os.Chown(r.volume, 0, int(user.Groups[0])))
	must(t, os.Chmod(r.volume, 0o775))

	script := strings.ReplaceAll(pod.InitContainers[0].Command[2], "/.writ-volume", r.volume)
	cmd := exec.Command("sh", "-c", script, "populate", r.image)
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: user}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if got, want := readTree(t, r.volume), readTree(t, r.image); !maps.Equal(got, want) {
		t.Errorf("the volume has %v, want %v", got, want)
	}
}

func TestPopulateResumes(t *testing.T) {
	for name, prelude := range map[string]string{
		"while copying": `cp() { command cp "$@"; rm -r "$3/dir"; exit 1; }`,
		"while moving":  `mv() { command mv "$@"; exit 1; }`,
		"at the end":    `rm() { command rm "$@"; [ ! -L .writ-staged ] || exit 1; }`,
	} {
		t.Run(name, func(t *testing.T) {
			r := newPopulateRun(t)
			if _, err := r.start("first", prelude); err == nil {
				t.Fatal("the script was not interrupted")
			}
			r.expect(t, readTree(t, r.image))
		})
	}
}

func TestPopulateNamesMissingTool(t *testing.T) {
	if out, err := newPopulateRun(t).start("first", "PATH=/absent"); err == nil || !strings.Contains(out, "the image has no cp") {
		t.Errorf("got %v: %s", err, out)
	}
}

func writeTree(t *testing.T, dir string, files map[string]string) {
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// readTree returns the content of each entry, which is empty for a directory.
func readTree(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
		data, _ := os.ReadFile(path)
		files[strings.TrimPrefix(path, dir)] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
