package state

import (
	"context"
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// forbiddingClient refuses to read any object.
type forbiddingClient struct{ api.Client }

func (forbiddingClient) Get(_ context.Context, k object.Key) (object.Object, error) {
	return object.Object{}, apierrors.NewForbidden(schema.GroupResource{Resource: "jobs"}, k.Name, errors.New("no role allows it"))
}

func TestUnreadableObjectIsNeverAbsent(t *testing.T) {
	r := New(forbiddingClient{}, nil)
	for read := range 2 {
		if _, err := r.Get(t.Context(), api.Job.Key("default", "migrate")); !apierrors.IsForbidden(err) {
			t.Errorf("read %d: got the error %v, want a refusal", read+1, err)
		}
	}
}
