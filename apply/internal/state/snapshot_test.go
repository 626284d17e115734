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

// unavailableClient fails to list any kind.
type unavailableClient struct{ api.Client }

func (unavailableClient) List(context.Context, api.Kind, api.ListOptions) (*api.List, error) {
	return nil, apierrors.NewServiceUnavailable("the server is restarting")
}

func TestFailedListIsNeverEmpty(t *testing.T) {
	r := New(unavailableClient{}, nil)
	for read := range 2 {
		if _, err := r.List(t.Context(), api.Pod, "default"); !apierrors.IsServiceUnavailable(err) {
			t.Errorf("read %d: got the error %v, want the server's", read+1, err)
		}
	}
}
