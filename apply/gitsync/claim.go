package gitsync

import (
	"context"
	"fmt"
	"maps"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// claim makes a release that of a Source, or says which other one keeps it: two
// would undo each other's work for ever. Whoever was there first has it.
func (l *Loop) claim(ctx context.Context, c api.Client, s *api.Source, release string, record *api.Release) error {
	k := api.SourceKind.Key(s.Namespace, s.Name)
	if s.Status.Release != release {
		// It may be kept by one that this process has yet to look at.
		all, err := listVisibleSources(ctx, c, s.Namespace)
		if err != nil {
			return err
		}
		for _, other := range all {
			if other.UID != s.UID && other.Status.Release == release && isCredible(other, s, record) {
				return taken(release, api.SourceKind.Key(other.Namespace, other.Name))
			}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if holder, ok := l.holders[release]; ok && holder != k {
		return taken(release, holder)
	}
	maps.DeleteFunc(l.holders, func(_ string, holder object.Key) bool { return holder == k })
	l.holders[release] = k
	return nil
}

// isCredible reports whether s has to believe the status of another Source, which a
// tenant's bot can write: if it is a neighbor of s or the release, or has applied that.
func isCredible(other, s *api.Source, record *api.Release) bool {
	return other.Namespace == s.Namespace || strings.HasPrefix(other.Status.Release, other.Namespace+"/") ||
		record.Spec.AppliedBy == appliedByPrefix+other.Namespace+"/"+other.Name
}

// listVisibleSources lists all Sources or, if that is forbidden, those of a namespace.
func listVisibleSources(ctx context.Context, c api.Client, namespace string) ([]*api.Source, error) {
	list, err := c.List(ctx, api.SourceKind, api.ListOptions{})
	if apierrors.IsForbidden(err) {
		list, err = c.List(ctx, api.SourceKind, api.ListOptions{Namespace: namespace})
	}
	if err != nil {
		return nil, fmt.Errorf("read sources: %w", err)
	}
	var all []*api.Source
	for _, o := range list.Items {
		if s, err := api.Decode[api.Source](o); err == nil {
			all = append(all, s)
		}
	}
	return all, nil
}

func taken(release string, by object.Key) error {
	return fmt.Errorf("release %s is already managed by Source %s/%s", release, by.Namespace, by.Name)
}
