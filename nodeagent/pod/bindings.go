package pod

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// BindingSource returns a pod's credentials, as client.Client does.
type BindingSource interface {
	BindingFiles(ctx context.Context, namespace, pod, uid string) (api.BindingFiles, error)
}

// incompleteError says why the server cannot compose a pod's bindings.
type incompleteError string

func (e incompleteError) Error() string { return string(e) }

// bindingSet is what the worker last wrote.
type bindingSet struct {
	// stale asks for a refresh before the next is due.
	stale chan struct{}

	mu      sync.Mutex
	files   map[string]string
	renewAt time.Time
}

func (s *bindingSet) requestRefresh() {
	select {
	case s.stale <- struct{}{}:
	default:
	}
}

func (w *Worker) hasBindings() bool { return w.pod.Annotations[api.AnnotationBindings] != "" }

// bindingDirs returns the host's directories. No declared volume has a dot in its name.
func (w *Worker) bindingDirs() (bindings, consumers string) {
	return filepath.Join(w.dir(), "volumes", "writ.bindings"), filepath.Join(w.dir(), "volumes", "writ.consumers")
}

// prepareBindings brings the pod's bindings up to date for a container that starts.
func (w *Worker) prepareBindings(ctx context.Context) error {
	if !w.hasBindings() {
		return nil
	}

	// A container can restart while the server is away.
	err := w.writeBindings(ctx)
	if bindings, consumers := w.bindingDirs(); err != nil && !(isDir(bindings) && isDir(consumers)) {
		return waitError{fmt.Errorf("get bindings: %w", err), reasonCreating, eventFailedMount}
	}
	return nil
}

// addBindings mounts the pod's bindings where the container's environment says.
func (w *Worker) addBindings(mounts []runtime.Mount, env *environment) []runtime.Mount {
	if !w.hasBindings() {
		return mounts
	}

	bindings, consumers := w.bindingDirs()
	root, err := env.expandStrictly("$(" + api.BindingRootVariable + ")")
	if err != nil {
		root = api.DefaultBindingRoot
		env.set(api.BindingRootVariable, root)
	}
	return append(mounts, runtime.Mount{Source: bindings, Target: root, ReadOnly: true}, runtime.Mount{Source: consumers, Target: api.ConsumersPath, ReadOnly: true})
}

// refreshBindings keeps the files current until ctx ends. After an error they stay.
func (w *Worker) refreshBindings(ctx context.Context) {
	for w.hasBindings() {
		select {
		case <-ctx.Done():
			return
		case <-w.bindings.stale:
		case <-time.After(api.BindingRefresh):
		}

		// Before the first files, the pod's condition says what it waits for.
		err := w.writeBindings(ctx)
		bindings, _ := w.bindingDirs()
		isAwaited := errors.As(err, new(incompleteError)) && !isDir(bindings)
		if err != nil && ctx.Err() == nil && !isAwaited {
			w.o.Event(corev1.EventTypeWarning, eventFailedMount, "refresh bindings: "+err.Error())
		}
	}
}

func (w *Worker) writeBindings(ctx context.Context) error {
	if w.o.Bindings == nil {
		return errors.New("this node cannot request bindings")
	}
	set := &w.bindings
	set.mu.Lock()
	defer set.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	got, err := w.o.Bindings.BindingFiles(ctx, w.pod.Namespace, w.pod.Name, string(w.pod.UID))
	if err != nil {
		return err
	}

	bindings, consumers := w.bindingDirs()
	if got.Incomplete != "" {
		return errors.Join(incompleteError(got.Incomplete), w.syncFiles(ctx, consumers, got.Consumers))
	}

	// The variables come first: the directories show that a container may start without the server.
	if saved, err := w.readVariables(); err != nil || !maps.Equal(saved, got.Variables) {
		if err := w.saveVariables(got.Variables); err != nil {
			return err
		}
	}

	// Each response has new tokens, and programs reload when a file changes.
	if now := w.o.Now().Round(0); !now.Before(set.renewAt) || !isSameButForTokens(set.files, got.Bindings) {
		set.files, set.renewAt = got.Bindings, now.Add(api.IdentityRenewal)
	}
	return errors.Join(w.syncFiles(ctx, bindings, set.files), w.syncFiles(ctx, consumers, got.Consumers))
}

func isSameButForTokens(a, b map[string]string) bool {
	for name, content := range a {
		if content != b[name] && path.Base(name) != api.IdentityFile {
			return false
		}
	}
	return len(a) == len(b)
}

func (w *Worker) syncFiles(ctx context.Context, dir string, contents map[string]string) error {
	var files []file
	for name, content := range contents {
		files = append(files, file{name, content, fs.FileMode(defaultFileMode)})
	}
	if hasFiles(dir, files) {
		return nil
	}
	return replaceFiles(ctx, dir, files, w.pod.Spec.SecurityContext)
}
