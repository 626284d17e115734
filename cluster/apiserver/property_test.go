//go:build clientset

package apiserver_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	applycorev1 "k8s.io/client-go/applyconfigurations/core/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
)

// things is what the API should be: the value of every ConfigMap, and which
// revision wrote it.
type things map[string]thing

type thing struct {
	value    string
	revision uint64
}

// history is what it was at every revision.
type history struct {
	maps typedcorev1.ConfigMapInterface
	r    *rand.Rand
	now  things
	at   map[uint64]things
}

// do does one random thing to one random ConfigMap, by the API and to the model,
// which says whether the API must refuse it.
func (h *history) do(ctx context.Context) (reason metav1.StatusReason, err error) {
	name, value := fmt.Sprintf("c%d", h.r.IntN(5)), strconv.Itoa(h.r.IntN(3))
	was, exists := h.now[name]
	cm := &corev1.ConfigMap{Name: name, Data: map[string]string{"v": value}}
	var dry []string
	if h.r.IntN(6) == 0 {
		dry = []string{metav1.DryRunAll}
	}
	if !exists {
		reason = metav1.StatusReasonNotFound
	}
	var out *corev1.ConfigMap
	switch h.r.IntN(6) {
	case 0:
		if reason = ""; exists {
			reason = metav1.StatusReasonAlreadyExists
		}
		out, err = h.maps.Create(ctx, cm, metav1.CreateOptions{DryRun: dry})
	case 1: // with a precondition that may not hold
		if exists {
			expected := was.revision - uint64(h.r.IntN(2))
			if cm.ResourceVersion = strconv.FormatUint(expected, 10); expected != was.revision {
				reason = metav1.StatusReasonConflict
			}
		}
		out, err = h.maps.Update(ctx, cm, metav1.UpdateOptions{DryRun: dry})
	case 2:
		out, err = h.maps.Patch(ctx, name, types.MergePatchType, []byte(`{"data":{"v":"`+value+`"}}`), metav1.PatchOptions{DryRun: dry})
	case 3: // with a test that may fail
		if exists && was.value != "1" {
			reason = metav1.StatusReasonInvalid
		}
		patch := []byte(`[{"op":"test","path":"/data/v","value":"1"},{"op":"replace","path":"/data/v","value":"` + value + `"}]`)
		out, err = h.maps.Patch(ctx, name, types.JSONPatchType, patch, metav1.PatchOptions{DryRun: dry})
	case 4:
		reason = ""
		out, err = h.maps.Apply(ctx, applycorev1.ConfigMap(name, "default").WithData(cm.Data), metav1.ApplyOptions{FieldManager: "test", Force: true, DryRun: dry})
	case 5:
		if err = h.maps.Delete(ctx, name, metav1.DeleteOptions{DryRun: dry}); reason == "" && dry == nil {
			h.now = maps.Clone(h.now)
			delete(h.now, name)
		}
		return reason, err
	}
	if reason == "" && err == nil && dry == nil {
		revision, _ := strconv.ParseUint(out.ResourceVersion, 10, 64)
		h.now = maps.Clone(h.now)
		h.now[name] = thing{out.Data["v"], revision}
		if out.Data["v"] != value {
			return reason, fmt.Errorf("%s is %q, not %q", name, out.Data["v"], value)
		}
	}
	return reason, err
}

func seen(items []corev1.ConfigMap) things {
	out := things{}
	for _, c := range items {
		revision, _ := strconv.ParseUint(c.ResourceVersion, 10, 64)
		out[c.Name] = thing{c.Data["v"], revision}
	}
	return out
}

// TestProperty: whatever is done, the API agrees with the model, and at every
// revision a list of it, the model and the replay of a watch are the same.
func TestProperty(t *testing.T) {
	s := start(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	h := &history{maps: clientset(t, s.rest(t, true)).CoreV1().ConfigMaps("default"), r: rand.New(rand.NewPCG(11, 0)), now: things{}, at: map[uint64]things{}}
	h.at[s.registry.Revision()] = h.now
	for i := range 300 {
		before := s.registry.Revision()
		want, err := h.do(ctx)
		if got := apierrors.ReasonForError(err); got != want || err != nil && want == "" {
			t.Fatalf("step %d: %v, want reason %q", i, err, want)
		}
		if now := s.registry.Revision(); err != nil && now != before {
			t.Fatalf("step %d was refused, and wrote", i)
		}
		h.at[s.registry.Revision()] = h.now
	}
	revisions := slices.Sorted(maps.Keys(h.at))
	for _, r := range revisions {
		l, err := h.maps.List(ctx, metav1.ListOptions{ResourceVersion: strconv.FormatUint(r, 10), ResourceVersionMatch: metav1.ResourceVersionMatchExact})
		if err != nil {
			t.Fatal(err)
		}
		if got := seen(l.Items); !maps.Equal(got, h.at[r]) || l.ResourceVersion != strconv.FormatUint(r, 10) {
			t.Fatalf("list of revision %d: %v, not %v", r, got, h.at[r])
		}
	}
	for i := 0; i < len(revisions); i += 37 {
		h.replay(ctx, t, revisions[i:])
	}
}

// replay watches from the first of the revisions and compares at each later one
// that has an event.
func (h *history) replay(ctx context.Context, t *testing.T, revisions []uint64) {
	t.Helper()
	w, err := h.maps.Watch(ctx, metav1.ListOptions{ResourceVersion: strconv.FormatUint(revisions[0], 10)})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Stop()
	state := maps.Clone(h.at[revisions[0]])
	for _, r := range revisions[1:] {
		if maps.Equal(state, h.at[r]) {
			continue
		}
		e, ok := <-w.ResultChan()
		if !ok {
			t.Fatalf("the watch from %d ended before %d", revisions[0], r)
		}
		cm := e.Object.(*corev1.ConfigMap)
		if cm.ResourceVersion != strconv.FormatUint(r, 10) {
			t.Fatalf("watch from %d: %s of %s, want %d", revisions[0], e.Type, cm.ResourceVersion, r)
		}
		if state[cm.Name] = (thing{cm.Data["v"], r}); e.Type == watch.Deleted {
			delete(state, cm.Name)
		}
		if !maps.Equal(state, h.at[r]) {
			t.Fatalf("watch from %d, at %d: %v, not %v", revisions[0], r, state, h.at[r])
		}
	}
}
