package render

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// 'writ image pin' of the released commit 156237c7 wrote the file. It is never regenerated.
func TestReleasedImagePins(t *testing.T) {
	text, err := os.ReadFile("testdata/released/writ.staging.pins")
	if err != nil {
		t.Fatal(err)
	}
	got, err := ParseImagePins("writ.staging.pins", text)
	if err != nil {
		t.Fatal(err)
	}

	want := ImagePins{"web": {
		Ref:      "registry.test/team/pinned-web@sha256:70a2290c5dc7f889c1b30534ff3a45e959449b82e14d9abe553165a7644df7b2",
		Platform: "linux/amd64",
		Commit:   "0581284f9d319a0eefbe0b2af082168c3945fb93",
		Sources:  "sha256:000021111c377413dbf5dc658abe14b3370478c783d78c95bb919af3a6018b79",
	}}
	if diff := cmp.Diff(want, got, ignorePos); diff != "" {
		t.Errorf("the pins differ (-want +got):\n%s", diff)
	}
}
