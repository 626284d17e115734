package check

import (
	"cmp"
	"sync"

	"github.com/writ-dev/writ/cluster/object"
)

// Cache remembers what Run found out about single documents, for a caller that checks
// mostly the same ones again. The zero value is empty, and nil caches nothing.
type Cache struct {
	mu                sync.Mutex
	current, previous map[cacheKey]*looked
}

type cacheKey struct {
	object object.Object
	target Target
}

// Trim drops the documents that were not checked since the last Trim.
func (c *Cache) Trim() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.previous, c.current = c.current, nil
}

func (c *Cache) look(s Subject, o object.Object) *looked {
	if c == nil {
		return s.look(o)
	}
	key := cacheKey{o, s.Target}
	c.mu.Lock()
	l := cmp.Or(c.current[key], c.previous[key])
	c.mu.Unlock()
	if l == nil {
		l = s.look(o)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil {
		c.current = make(map[cacheKey]*looked, len(c.previous))
	}
	c.current[key] = l
	return l
}
