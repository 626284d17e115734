// Package recent has a map for caches that serve one round of work after another.
package recent

import "sync"

// Map forgets the entries that were not used between two calls of Trim. The zero value is
// empty. It is safe for concurrent use.
type Map[K comparable, V any] struct {
	mu                sync.Mutex
	current, previous map[K]V
}

// Trim ends a round. One that has used nothing does not count.
func (m *Map[K, V]) Trim() {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.current != nil {
		m.previous = m.current
		m.current = nil
	}
}

// Find returns an entry, and counts it as used.
func (m *Map[K, V]) Find(key K) (V, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if v, ok := m.current[key]; ok {
		return v, true
	}

	v, ok := m.previous[key]
	if ok {
		m.set(key, v)
	}
	return v, ok
}

// Keep adds an entry.
func (m *Map[K, V]) Keep(key K, v V) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.set(key, v)
}

// Ensure returns an entry, and computes it if necessary.
func (m *Map[K, V]) Ensure(key K, compute func() V) V {
	v, ok := m.Find(key)
	if !ok {
		v = compute()
		m.Keep(key, v)
	}
	return v
}

func (m *Map[K, V]) set(key K, v V) {
	if m.current == nil {
		m.current = make(map[K]V, len(m.previous))
	}
	m.current[key] = v
}
