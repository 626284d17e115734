package lockfile

import (
	"bytes"
	"os"
	"testing"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// readReleased opens the lock file and the downloads that 'writ fetch' of the released
// commit 9bdf54c wrote, from a chart repository and an OCI registry on loopback.
// The fixture is never regenerated.
func readReleased(t *testing.T) (*lang.Reader, *File) {
	t.Helper()

	r := lang.NewReader(lang.Program{FS: os.DirFS("testdata/released")})
	f, err := Read(r)
	if err != nil {
		t.Fatal(err)
	}

	return r, f
}

func TestReleasedChartsMatchTheirPins(t *testing.T) {
	r, f := readReleased(t)

	for version, request := range map[string]Request{
		"1.2.0": {Repository: "http://127.0.0.1:8000", Name: "demo", Constraint: "1.x"},
		"2.0.0": {Repository: "oci://127.0.0.1:5000/charts", Name: "demo", Constraint: "latest"},
	} {
		if chart, _ := f.GetChart(request); chart.Version != version {
			t.Errorf("%s: got version %q, want %s", request, chart.Version, version)
		}

		archive, err := f.FindChart(r, request, diag.Position{})
		if err != nil {
			t.Fatal(err)
		}
		if err := VerifyArchive(r, archive); err != nil {
			t.Error(err)
		}
	}
}

func TestReleasedModuleMatchesItsPin(t *testing.T) {
	r, f := readReleased(t)

	module, ok := f.GetModule(Module{Path: "example.org/lib", Version: "v0.1.0"})
	if !ok {
		t.Fatalf("the module is not among %v", f.Modules)
	}
	if err := module.Verify(r, module.Dir(ModuleDir)); err != nil {
		t.Error(err)
	}
}

func TestReleasedLockIsRewrittenUnchanged(t *testing.T) {
	r, f := readReleased(t)
	want, err := r.ReadFile(Name)
	if err != nil {
		t.Fatal(err)
	}

	got, err := f.Encode()
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %v and\n%s\nwant\n%s", err, got, want)
	}
}
