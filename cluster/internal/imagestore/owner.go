package imagestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/atomicfile"
)

const (
	pendingPrefix = "pending-"
	// pendingTime is how soon after an upload its namespace must be created.
	pendingTime = 30 * time.Minute
)

// owner is a namespace. Its uid is empty if it does not exist.
type owner struct {
	uid     string
	created time.Time
}

func (s *Store) readOwner(ctx context.Context, namespace string) (owner, error) {
	o, err := s.objects.Get(ctx, api.Namespace.Key("", namespace))
	if apierrors.IsNotFound(err) {
		return owner{}, nil
	} else if err != nil {
		return owner{}, err
	}
	created, err := time.Parse(time.RFC3339, o.Meta().CreationTimestamp)
	return owner{o.Meta().UID, created}, err
}

// owns reports whether a file of the namespace's name is, or is going to be, its own.
func (o owner) owns(f File) bool {
	text, pending := strings.CutPrefix(f.owner(), pendingPrefix)
	if !pending {
		return f.owner() == o.uid
	}
	if o.uid == "" {
		o.created = time.Now()
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	return err == nil && o.created.Sub(time.Unix(seconds, 0)).Abs() < pendingTime
}

// claim moves a pending file that o owns to its final name, if o exists.
func (s *Store) claim(o owner, f File) (File, error) {
	if o.uid == "" || f.owner() == o.uid {
		return f, nil
	}
	final, err := newFile(f.namespace(), o.uid, f.digest())
	if err != nil {
		return "", err
	}
	s.dirs.RLock()
	defer s.dirs.RUnlock()
	if err = s.makeParent(final); err == nil {
		err = atomicfile.Rename(s.locate(f), s.locate(final))
	}
	if errors.Is(err, fs.ErrNotExist) { // another caller was faster
		err = nil
	}
	return final, err
}

// NameUpload returns the file for a new upload of a namespace.
func (s *Store) NameUpload(ctx context.Context, namespace, digest string) (File, error) {
	pending, err := newFile(namespace, fmt.Sprint(pendingPrefix, time.Now().Unix()), digest)
	if err != nil {
		return "", err
	}
	o, err := s.readOwner(ctx, namespace)
	if err != nil || o.uid == "" {
		return pending, err
	}
	return newFile(namespace, o.uid, digest)
}

// Find returns the file of an existing namespace's upload and notes its use, or
// fs.ErrNotExist. The server's state must be current.
func (s *Store) Find(ctx context.Context, namespace, digest string) (File, error) {
	if _, err := newFile(namespace, pendingPrefix, digest); err != nil {
		return "", err
	}
	o, err := s.readOwner(ctx, namespace)
	if err != nil {
		return "", err
	} else if o.uid == "" {
		return "", fs.ErrNotExist
	}
	files, err := s.listBelow(namespace)
	for _, f := range files {
		if err == nil && f.digest() == digest && o.owns(f) {
			_, err = s.claim(o, f)
		}
	}
	if err != nil {
		return "", err
	}
	f, err := newFile(namespace, o.uid, digest)
	if err != nil {
		return "", err
	}
	return f, s.touch(f)
}

func (s *Store) touch(f File) error { return os.Chtimes(s.locate(f), time.Time{}, time.Now()) }

// IsBuilt reports whether a namespace's release history lists an image as built by Writ.
func (s *Store) IsBuilt(ctx context.Context, namespace, digest string) (bool, error) {
	revisions, err := s.objects.List(ctx, api.RevisionKind, api.ListOptions{Namespace: namespace})
	if err != nil {
		return false, err
	}
	for _, o := range revisions.Items {
		if strings.Contains(o.Meta().Annotations[api.AnnotationBuiltImages], "@"+digest) {
			return true, nil
		}
	}
	return false, nil
}
