package controllers_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/controllers/internal/quota"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

// countingClient counts status writes, each of which makes the registry recount usage.
type countingClient struct {
	api.Client
	recounts atomic.Int32
}

func (c *countingClient) UpdateStatus(ctx context.Context, o object.Object) (object.Object, error) {
	c.recounts.Add(1)
	return c.Client.UpdateStatus(ctx, o)
}

func TestRecountSchedule(t *testing.T) {
	var client *countingClient
	wantRecounts := func(want int32) Step {
		return func(context.Context, *registry.Client) error {
			if client.recounts.Load() != want {
				return fmt.Errorf("got %d recounts, want %d", client.recounts.Load(), want)
			}
			return nil
		}
	}
	create := Create("ResourceQuota/q", `spec: {hard: {pods: 2}}`)
	Cases{
		"often while new":        {create, wantRecounts(1), Advance(time.Minute), wantRecounts(7)},
		"rarely afterwards":      {create, Advance(6 * time.Minute), wantRecounts(8)},
		"not on each write":      {create, Create("Pod/a", Pod), wantRecounts(1), Want("ResourceQuota", "{.status.used.pods}", "1")},
		"after a foreign status": {create, Patch("ResourceQuota", `status: {hard: {pods: 9}}`), wantRecounts(2), Want("ResourceQuota", "{.status.hard.pods}", "2")},
		"not after deletion":     {create, Delete("ResourceQuota"), Advance(time.Minute), wantRecounts(1)},
	}.Run(t, func(env controller.Env) (*controller.Controller, error) {
		client = &countingClient{Client: env.Client}
		return quota.New(controller.Env{Client: client})
	})
}
