package image

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// Push uploads the local image ref as destination, with Docker's credentials.
// The result names the repository that received it: the mirror, if one is set.
func (s *Store) Push(ctx context.Context, ref, destination string) (Result, error) {
	result, err := s.push(ctx, ref, destination)
	if err != nil {
		return Result{}, fmt.Errorf("push image to %s: %w", destination, err)
	}
	return result, nil
}

func (s *Store) push(ctx context.Context, ref, destination string) (Result, error) {
	if r, err := ParseReference(destination); err != nil {
		return Result{}, err
	} else if r.Name == "" {
		return Result{}, errors.New("a digest names no repository; give a destination such as REGISTRY/NAME:TAG")
	}
	at, err := locateImage(destination)
	if err != nil {
		return Result{}, err
	}
	entry, release, err := s.leaseEntry(ctx, ref)
	if err != nil {
		return Result{}, err
	}
	defer release()
	img, err := layout.Path(s.dir).Image(entry.Digest)
	if err != nil {
		return Result{}, err
	}
	auth, err := dockerCredentials(ctx, at)
	if err != nil {
		return Result{}, err
	}
	if err := remote.Write(at.actual, img, append(s.remoteOptions(auth), remote.WithContext(ctx))...); err != nil {
		return Result{}, at.explainError(err)
	}
	return Result{Ref: at.actual.Context().Name() + "@" + entry.Digest.String(), Digest: entry.Digest.String()}, nil
}
