package dependency

import (
	"sync"

	"github.com/writ-dev/writ/cluster/object"
)

// readers records which namespaces each consumer namespace read in its last
// reconcile, so that a change in one of them reconciles it again. A read is
// recorded before it happens, so no later change is missed.
type readers struct {
	mu sync.Mutex
	// read maps a consumer namespace to the namespaces that it read; "" stands
	// for cluster-scoped objects.
	read map[string]map[string]bool
}

func (r *readers) record(consumer, namespace string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.read == nil {
		r.read = map[string]map[string]bool{}
	}
	if r.read[consumer] == nil {
		r.read[consumer] = map[string]bool{}
	}
	r.read[consumer][namespace] = true
}

func (r *readers) forget(consumer string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.read, consumer)
}

// consumers returns the keys of the other namespaces that read a namespace.
func (r *readers) consumers(namespace string) []object.Key {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []object.Key
	for consumer, read := range r.read {
		if read[namespace] && consumer != namespace {
			out = append(out, keys(consumer)...)
		}
	}
	return out
}
