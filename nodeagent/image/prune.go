package image

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/writ-dev/writ/internal/atomicfile"
)

// trashPrefix marks directories in rootfs/ that are being deleted.
const trashPrefix = "trash-"

// PruneOptions limit what Prune removes.
type PruneOptions struct {
	// Keep lists references to images that must stay. Invalid or unknown ones
	// match nothing.
	Keep []string
	// UnusedFor spares images that were pulled or used more recently.
	UnusedFor time.Duration
}

// Prune removes pulled images that no process is using and returns them. It
// never removes an image that was built or loaded.
func (s *Store) Prune(o PruneOptions) ([]Result, error) {
	removed := []Result{}
	err := s.removeEntries(func(index *v1.IndexManifest, claim func(hex string) bool) error {
		keep := map[v1.Hash]bool{}
		for _, d := range index.Manifests {
			lease, err := os.Stat(s.leasePath(d.Digest.Hex))
			recent := err == nil && time.Since(lease.ModTime()) < o.UnusedFor
			if recent || !originOf(d).pulled || slices.ContainsFunc(o.Keep, func(ref string) bool {
				r, err := ParseReference(ref)
				return err == nil && r.matches(d)
			}) {
				keep[d.Digest] = true
			}
		}
		index.Manifests = slices.DeleteFunc(index.Manifests, func(d v1.Descriptor) bool {
			if keep[d.Digest] || !claim(d.Digest.Hex) {
				return false
			}
			removed = append(removed, Result{Ref: d.Annotations[refAnnotation], Digest: d.Digest.String()})
			return true
		})
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("prune images: %w", err)
	}
	return removed, nil
}

// removeEntries lets remove delete index entries, then deletes the files that
// nothing needs any more. claim reports whether an image is unused, and keeps
// it so until its files are gone.
func (s *Store) removeEntries(remove func(index *v1.IndexManifest, claim func(hex string) bool) error) error {
	claims := map[string]func(){} // nil for an image in use
	claim := func(hex string) bool {
		if _, tried := claims[hex]; !tried {
			claims[hex], _ = tryLock(s.leasePath(hex), exclusive)
		}
		return claims[hex] != nil
	}
	err := s.withIndex(func(index *v1.IndexManifest) error {
		if err := remove(index, claim); err != nil {
			return err
		}
		if err := s.trashTrees(index, claim); err != nil {
			return err
		}
		// The index is written first, so that a crash leaves no entry without
		// its blobs. On a full disk only the other order can succeed.
		err := s.writeIndex(index)
		if atomicfile.IsDiskFull(err) {
			return errors.Join(s.emptyTrash(), s.collect(index), s.writeIndex(index))
		}
		if err != nil {
			return err
		}
		return s.collect(index)
	})
	for hex, unlock := range claims {
		if unlock != nil {
			_ = os.Remove(s.leasePath(hex)) // A leftover is reused.
			unlock()
		}
	}
	if err != nil {
		return err
	}
	return s.emptyTrash()
}

// trashTrees renames the unpacked trees and bases of removed images, so that a partly
// deleted tree is never taken for a complete one.
func (s *Store) trashTrees(index *v1.IndexManifest, claim func(hex string) bool) error {
	dir := filepath.Join(s.dir, "rootfs")
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	bases := s.listNeededBases(index)
	for _, e := range entries {
		hex, current := parseTreeName(e.Name())
		if !current || hasImage(index, hex) || bases[hex] || !claim(hex) {
			continue
		}
		if err := moveToTrash(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func moveToTrash(tree string) error {
	return atomicfile.Rename(tree, filepath.Join(filepath.Dir(tree), trashPrefix+rand.Text()))
}

func (s *Store) emptyTrash() error {
	entries, err := os.ReadDir(filepath.Join(s.dir, "rootfs"))
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), trashPrefix) {
			continue
		}
		path := filepath.Join(s.dir, "rootfs", e.Name())
		if cause := os.RemoveAll(path); cause != nil {
			err = errors.Join(err, fmt.Errorf("delete unpacked image: %w; if your subordinate IDs have changed, delete %s as root", cause, path))
		}
	}
	return err
}
