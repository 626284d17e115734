//go:build linux

package containerd

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

// The released commit 3e4a7dc wrote these for a running pod; only the paths are
// shortened. Never regenerate them.
const (
	releasedSettings = `{"Version":1,"Socket":"/run/containerd.sock","CgroupParent":"writ"}`
	releasedRecord   = `{"ID":"5f0c146b-c63d-4f76-a880-51f05a0ba181-c-1","Sandbox":"5f0c146b-c63d-4f76-a880-51f05a0ba181","Image":{"ID":"sha256:019ad8c570ef10eb7fe8f38deb3b953fc2bde48a734623f7d2b39f3bcdbe3641","RepoDigest":"sha256:72acf1cca659b45e529a937dd3594ff4ff411b6f8caa3da3c4f27aa14f7d2786","Pulled":false},"Layer":"/images/rootfs/v2-72acf1cca659b45e529a937dd3594ff4ff411b6f8caa3da3c4f27aa14f7d2786-2aac977f9df4f529","StopSignal":"","Started":"2026-12-26T02:45:22.190096053Z","Log":{"Dir":"/node/logs","Container":"5f0c146b-c63d-4f76-a880-51f05a0ba181/c","Run":0}}`
)

// decodeWhole fails on a field that T has lost.
func decodeWhole[T any](t *testing.T, text string) (v T) {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&v); err != nil {
		t.Fatal(err)
	}
	return v
}

func TestReleasedPodState(t *testing.T) {
	testenv.RequireSuite(t, "system")
	r := &Runtime{o: Options{Socket: "/run/containerd.sock", CgroupParent: "writ"}}
	if got := decodeWhole[settings](t, releasedSettings); got != r.currentSettings() {
		t.Errorf("an agent with %+v would refuse the pods of %+v", r.currentSettings(), got)
	}
	got := decodeWhole[record](t, releasedRecord)
	if recordLabel != "writ.dev/record" || got.ID != got.Sandbox+"-c-1" || got.Started.IsZero() || got.Log.Container != got.Sandbox+"/c" {
		t.Errorf("label %s has %+v", recordLabel, got)
	}
}
