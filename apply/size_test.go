package apply_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render"
)

// generateRelease returns about the given number of MB that do not compress.
func generateRelease(t *testing.T, megabytes int) *render.Bundle {
	random, data := rand.NewChaCha8([32]byte{}), make([]byte, 750_000)
	var docs []object.Object
	for i := range megabytes {
		_, _ = random.Read(data)
		o, err := api.Encode(api.ConfigMap, &corev1.ConfigMap{
			Namespace: "default", Name: fmt.Sprint("big", i), BinaryData: map[string][]byte{"a": data},
		})
		if err != nil {
			t.Fatal(err)
		}
		docs = append(docs, o)
	}
	return render.FromObjects(docs)
}

func TestLargeReleaseFits(t *testing.T) {
	testenv.RequireFull(t)
	w, b := newWorld(t), generateRelease(t, 21)
	w.apply(b)
	recorded, err := w.history()[0].LoadBundle(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if !slices.EqualFunc(recorded.Documents, b.Documents, func(a, b render.Document) bool { return reflect.DeepEqual(a.Object.Tree(), b.Object.Tree()) }) {
		t.Error("the history has other documents")
	}
}

func TestSizeLimitAtPlanTime(t *testing.T) {
	testenv.RequireFull(t)
	_, err := apply.Compute(t.Context(), newWorld(t).user, generateRelease(t, 30), apply.Options{Release: "app"})
	if err == nil || !strings.Contains(err.Error(), "the limit is 56 MiB") {
		t.Errorf("got %v, want an error that names the limit", err)
	}
}

func TestRevisionWithoutDocuments(t *testing.T) {
	if b, err := (apply.Revision{ReleaseRevision: &api.ReleaseRevision{}}).LoadBundle(t.Context()); err == nil {
		t.Errorf("read %d documents from a revision that has none", len(b.Documents))
	}
}
