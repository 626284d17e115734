package controller

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// watchDefined runs a watch of each kind that is defined, while it is, until ctx
// ends.
func (c *Controller) watchDefined(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	running := map[schema.GroupKind]func(){} // ends the watch, and waits for it
	follow := func(ctx context.Context, _ Change) []object.Key {
		kinds, err := c.o.Client.Kinds(ctx)
		if err != nil {
			c.o.Logger.Warn("watch custom resources", logError, err)
			return nil
		}
		served := map[schema.GroupKind]bool{}
		for _, k := range kinds {
			id := k.GVK().GroupKind()
			if served[id] = k.Custom; !k.Custom || running[id] != nil {
				continue
			}
			while, cancel := context.WithCancel(ctx)
			ended := make(chan struct{})
			running[id] = func() { cancel(); <-ended }
			wg.Go(func() {
				defer close(ended)
				w := newWatcher(c, Watch{Kind: k, Map: c.o.Defined})
				w.run(while)
				if ctx.Err() == nil {
					w.replace(ctx, nil) // The kind is gone, and its objects with it.
				}
			})
		}
		for id, stop := range running {
			if !served[id] {
				stop()
				delete(running, id)
			}
		}
		return nil
	}
	newWatcher(c, Watch{Kind: api.Definition, Map: follow}).run(ctx)
}
