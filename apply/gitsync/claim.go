package gitsync

import (
	"context"
	"fmt"
	"maps"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// claim makes a release that of a Source, or says which other one keeps it: two
// would undo each other's work for ever. Whoever was there first has it.
func (l *Loop) claim(ctx context.Context, c api.Client, s *api.Source, release string) error {
	k := api.SourceKind.Key(s.Namespace, s.Name)
	if s.Status.Release != release {
		// It may be kept by one that this process has yet to look at.
		list, err := c.List(ctx, api.SourceKind, api.ListOptions{})
		if err != nil {
			return fmt.Errorf("read sources: %w", err)
		}
		for _, o := range list.Items {
			if other, err := api.Decode[api.Source](o); err == nil && o.Key() != k && other.Status.Release == release {
				return taken(release, o.Key())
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

func taken(release string, by object.Key) error {
	return fmt.Errorf("release %s is already managed by Source %s/%s", release, by.Namespace, by.Name)
}
