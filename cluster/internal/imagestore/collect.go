package imagestore

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/atomicfile"
)

const (
	// unusedTime is how long an upload stays after its last known use.
	unusedTime = 24 * time.Hour
	// recheckTime is how long a use is believed without looking at the objects.
	recheckTime = time.Hour
)

// referringKinds can name an image. The history comes first, as it has few objects.
var referringKinds = []api.Kind{
	api.RevisionKind, api.Deployment, api.StatefulSet, api.DaemonSet, api.CronJob, api.Job, api.ReplicaSet,
	api.ReplicationController, api.ControllerRevision, api.PodTemplateKind, api.Pod,
}

// isUsed reports whether an object of the file's namespace has its digest. So may the
// history in any namespace, because a release can span several.
func (s *Store) isUsed(ctx context.Context, f File) (bool, error) {
	digest := []byte(f.digest())
	for _, kind := range referringKinds {
		options := api.ListOptions{Namespace: f.namespace()}
		if kind.GVK() == api.RevisionKind.GVK() {
			options.Namespace = ""
		}
		list, err := s.objects.List(ctx, kind, options)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(list.Items, func(o object.Object) bool { return bytes.Contains(o.JSON(), digest) }) {
			return true, nil
		}
	}
	return false, nil
}

// Needs reports whether this server should fetch a file that another one has. It does
// not need an unused one, or the servers would keep restoring what each removes.
func (s *Store) Needs(ctx context.Context, f File) (bool, error) {
	if _, err := os.Stat(s.locate(f)); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if o, err := s.readOwner(ctx, f.namespace()); err != nil || o.uid != f.owner() {
		return false, err
	}
	return s.isUsed(ctx, f)
}

// Collect removes those of the files whose namespace is gone or that have long been
// unused. The server's state must have been current at some time after they were listed.
func (s *Store) Collect(ctx context.Context, files []File) (err error) {
	for _, f := range files {
		if cause := s.collectFile(ctx, f); !errors.Is(cause, fs.ErrNotExist) {
			err = errors.Join(err, cause)
		}
	}
	if s.dirs.TryLock() {
		defer s.dirs.Unlock()
		owners, _ := fs.Glob(os.DirFS(s.dir), "*/*") // the pattern is valid
		for _, owner := range owners {
			if dir := filepath.Join(s.dir, owner); isDir(dir) {
				atomicfile.RemoveLeftovers(dir)
				_, _ = os.Remove(dir), os.Remove(filepath.Dir(dir)) // only if they are empty
			}
		}
	}
	return err
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func (s *Store) collectFile(ctx context.Context, f File) error {
	o, err := s.readOwner(ctx, f.namespace())
	if err != nil {
		return err
	}
	if !o.owns(f) {
		return os.Remove(s.locate(f))
	}
	if f, err = s.claim(o, f); err != nil {
		return err
	}
	info, err := os.Stat(s.locate(f))
	if err != nil || time.Since(info.ModTime()) < recheckTime {
		return err
	}
	switch used, err := s.isUsed(ctx, f); {
	case err != nil:
		return err
	case used:
		return s.touch(f)
	case time.Since(info.ModTime()) > unusedTime+recheckTime:
		return os.Remove(s.locate(f))
	}
	return nil
}
