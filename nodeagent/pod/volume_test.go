//go:build linux

package pod

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestClaimAndFSGroup(t *testing.T) {
	dir, outside := t.TempDir(), filepath.Join(t.TempDir(), "file")
	inside := filepath.Join(dir, "file")
	must(t, errors.Join(os.WriteFile(inside, nil, 0o600), os.WriteFile(outside, nil, 0o600), os.Symlink(outside, filepath.Join(dir, "link"))))
	wantMode := func(path string, want os.FileMode) {
		t.Helper()
		info, err := os.Stat(path)
		must(t, err)
		if info.Mode() != want {
			t.Errorf("%s: mode %v, want %v", path, info.Mode(), want)
		}
	}
	p := testPod(corev1.RestartPolicyAlways, "db")
	p.Spec.SecurityContext = &corev1.PodSecurityContext{FSGroup: new(int64(os.Getgid())), FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch)}
	p.Spec.Volumes = []corev1.Volume{{Name: "data"}}
	p.Spec.Volumes[0].PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}
	spec := &corev1.Container{VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}}
	claimError := errors.New("not bound")
	w := New(Options{Pod: p, Dir: t.TempDir(), Claim: func(context.Context, string) (string, error) { return dir, claimError }})
	_, err := w.prepareMounts(t.Context(), spec, nil)
	if wait, _ := errors.AsType[waitError](err); wait.event != eventFailedMount {
		t.Fatalf("unbound claim: %v", err)
	}
	claimError = nil
	if mounts, err := w.prepareMounts(t.Context(), spec, nil); err != nil || mounts[0].Source != dir || mounts[0].ReadOnly {
		t.Fatalf("bound claim: %v, %v", mounts, err)
	}
	wantMode(inside, 0o660)
	wantMode(outside, 0o600)

	must(t, os.Chmod(inside, 0o600))
	_, err = New(w.o).prepareMounts(t.Context(), spec, nil)
	must(t, err)
	wantMode(inside, 0o600) // the root matches
}

// clockIssuer issues its own time as a token that lasts an hour.
type clockIssuer struct{ now time.Time }

func (c *clockIssuer) CreateToken(context.Context, string, string, authenticationv1.TokenRequestSpec) (authenticationv1.TokenRequestStatus, error) {
	return authenticationv1.TokenRequestStatus{Token: c.now.Format("15:04"), ExpirationTimestamp: metav1.NewTime(c.now.Add(time.Hour))}, nil
}

func TestProjectionRefresh(t *testing.T) {
	clock, config := &clockIssuer{begin}, &corev1.ConfigMap{Data: map[string]string{"old": ""}}
	w := New(Options{
		Pod: testPod(corev1.RestartPolicyAlways), Dir: t.TempDir(), Tokens: clock, Now: func() time.Time { return clock.now },
		ConfigMap: func(context.Context, string) (*corev1.ConfigMap, error) { return config, nil },
	})
	spec := &corev1.Volume{Name: "v"}
	spec.Projected = &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{
		{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Path: "token"}}, {ConfigMap: &corev1.ConfigMapProjection{}},
	}}
	v, err := w.setUpVolume(t.Context(), spec)
	must(t, err)
	config.Data = map[string]string{"new": ""}
	for _, want := range []string{"07:00", "07:40"} {
		clock.now = clock.now.Add(20 * time.Minute)
		must(t, w.writeProjection(t.Context(), v))
		if got, err := os.ReadFile(filepath.Join(v.dir, "token")); string(got) != want {
			t.Errorf("token %q, %v; want %q", got, err, want)
		}
	}
	if entries, _ := os.ReadDir(v.dir); len(entries) != 4 || entries[2].Name() != "new" {
		t.Errorf("got %v, want one version, ..data, new and token", entries)
	}
}
