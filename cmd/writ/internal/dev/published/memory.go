package published

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/writ-dev/writ/internal/atomicfile"
)

// PortMemory keeps a project's local ports between runs. It is safe for concurrent use, and a nil
// PortMemory keeps nothing.
type PortMemory struct {
	path string
	warn func(message string)

	mu    sync.Mutex
	ports map[string]uint16
}

// OpenPortMemory reads the ports in a file, which need not exist.
func OpenPortMemory(path string, warn func(message string)) *PortMemory {
	m := &PortMemory{path: path, warn: warn}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &m.ports)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		warn(fmt.Sprintf("the URLs may differ from those of the last run: read %s: %v", path, err))
	}

	if m.ports == nil {
		m.ports = map[string]uint16{}
	}
	return m
}

// NewPortMemory returns a PortMemory for one run, which has no file.
func NewPortMemory(warn func(message string)) *PortMemory {
	return &PortMemory{warn: warn, ports: map[string]uint16{}}
}

// Recall returns the port that something had last, or 0.
func (m *PortMemory) Recall(name string) int32 {
	if m == nil {
		return 0
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	return int32(m.ports[name])
}

// Remember records the port that something has now, and warns if it had another.
func (m *PortMemory) Remember(name string, port int32) {
	if m == nil {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	last := int32(m.ports[name])
	if last == port {
		return
	}
	if last != 0 {
		m.warn(fmt.Sprintf("port %d of %s is taken, so it is now port %d", last, name, port))
	}

	m.ports[name] = uint16(port)
	if err := m.save(); err != nil {
		m.warn(fmt.Sprintf("the URLs of the next run may differ: %v", err))
	}
}

func (m *PortMemory) save() error {
	if m.path == "" {
		return nil
	}

	text, err := json.Marshal(m.ports)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(m.path), 0o700); err != nil {
		return err
	}
	return atomicfile.WriteOutput(m.path, text, 0o600)
}
