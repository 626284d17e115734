package pod

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/writ-dev/writ/internal/atomicfile"
)

// variablesFile holds the variables of the pod's bindings, so that a container can restart
// while the server is away. No container mounts it.
func (w *Worker) variablesFile() string { return filepath.Join(w.dir(), "variables.json") }

// readVariables returns the variables that were last saved.
func (w *Worker) readVariables() (variables map[string]string, err error) {
	if !w.hasBindings() {
		return nil, nil
	}

	data, err := os.ReadFile(w.variablesFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &variables)
	}
	if err != nil {
		return nil, fmt.Errorf("read the variables of bindings: %w", err)
	}
	return variables, nil
}

func (w *Worker) saveVariables(variables map[string]string) error {
	data, err := json.Marshal(variables)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(w.dir(), 0o700); err != nil {
		return err
	}
	return atomicfile.WriteFile(w.variablesFile(), data, atomicfile.Options{Mode: 0o600})
}
