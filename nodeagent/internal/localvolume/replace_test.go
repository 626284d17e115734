package localvolume

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// createVolumeDirs creates directories, each with one file that has the given content.
func createVolumeDirs(t *testing.T, contents map[string]string) *Manager {
	m := New(nil, "n1", t.TempDir(), nil)
	for name, content := range contents {
		dir := filepath.Join(m.dir, name)
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "data"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func readVolumeDirs(m *Manager) map[string]string {
	contents := map[string]string{}
	for _, entry := range must(os.ReadDir(m.dir)) {
		contents[entry.Name()] = string(must(os.ReadFile(filepath.Join(m.dir, entry.Name(), "data"))))
	}
	return contents
}

func TestRestartedAgentSettlesASwap(t *testing.T) {
	unchanged := map[string]string{"v": "present"}
	swapped := map[string]string{"v": "saved", "kept": "present"}

	for step, test := range map[string]struct{ found, want map[string]string }{
		"receiving":           {map[string]string{"v": "present", stagingName: "sav"}, unchanged},
		"staged":              {map[string]string{"v": "present", stagedPrefix + "v": "saved"}, unchanged},
		"between the renames": {map[string]string{"kept": "present", stagedPrefix + "v": "saved"}, swapped},
		"finished":            {swapped, swapped},
	} {
		m := createVolumeDirs(t, test.found)
		m.recoverSwaps()
		m.removeStaging()

		if diff := cmp.Diff(test.want, readVolumeDirs(m)); diff != "" {
			t.Errorf("%s: %s", step, diff)
		}
	}
}

func TestSwapOverwritesNothing(t *testing.T) {
	m := createVolumeDirs(t, map[string]string{"v": "present", "kept": "other", stagingName: "saved"})
	if err := m.renameDirs("v", "kept"); err == nil {
		t.Error("the swap succeeded although the kept volume has data")
	}

	if diff := cmp.Diff(map[string]string{"v": "present", "kept": "other"}, readVolumeDirs(m)); diff != "" {
		t.Error(diff)
	}
}
