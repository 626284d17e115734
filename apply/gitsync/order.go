package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// ordering is a depth-first walk over the direct and indirect dependencies of a Source.
type ordering struct {
	session *session
	commit  git.Commit
	visited map[object.Key]bool
	// blocked explains the first dependency that is not ready.
	blocked error
}

// checkDependencies returns why a candidate may not be applied now, or nil. Correcting
// the drift of an applied commit does not wait, nor does a rollout that has begun.
func checkDependencies(ctx context.Context, s *session, c *candidate) (f *failure) {
	o := ordering{session: s, commit: c.commit, visited: map[object.Key]bool{}}
	cycle := o.visit(ctx, s.source, []string{s.source.Namespace + "/" + s.source.Name}, "")
	isNew := s.before.AppliedRevision != c.commit.String() || !c.matchesApplied(s.before)
	switch {
	case cycle != nil:
		f = newFailure(api.SourceApplied, reasonCycle, false, fmt.Errorf(".spec.dependsOn has a cycle: %s", strings.Join(cycle, " -> ")))
	case o.blocked != nil && isNew && !c.hasBegun(s.before):
		f = newFailure(api.SourceApplied, DependencyNotReady, true, o.blocked)
	default:
		o.visited = nil
	}

	s.loop.mu.Lock()
	defer s.loop.mu.Unlock()
	s.memory.awaited = o.visited
	return f
}

// visit returns the first cycle below s. path leads to s and includes it. hidden is
// the first Source on it that the synced one may not read: of that Source and those
// below, the status tells only whether they are all ready.
func (o *ordering) visit(ctx context.Context, s *api.Source, path []string, hidden string) (cycle []string) {
	for _, ref := range s.Spec.DependsOn {
		k := api.SourceKind.Key(cmp.Or(ref.Namespace, s.Namespace), ref.Name)
		name, hidden := k.Namespace+"/"+k.Name, hidden
		if i := slices.Index(path, name); i >= 0 && hidden == "" {
			return append(path[i:], name)
		} else if i >= 0 {
			o.blocked = cmp.Or(o.blocked, describeHiddenWait(hidden))
		}
		if o.visited[k] || slices.Contains(path, name) {
			continue
		}
		o.visited[k] = true
		if hidden == "" && !o.mayRead(ctx, k) {
			hidden = name
		}
		other, err := getSource(ctx, o.session.env.Client, k)
		if err == nil {
			if cycle := o.visit(ctx, other, append(path, name), hidden); cycle != nil {
				return cycle
			}
			err = o.checkReady(other)
		}
		if err != nil && hidden != "" {
			o.blocked = cmp.Or(o.blocked, describeHiddenWait(hidden))
		} else if err != nil {
			o.blocked = cmp.Or(o.blocked, fmt.Errorf("waiting for Source %s: %w", name, err))
		}
	}
	return nil
}

func describeHiddenWait(source string) error {
	return fmt.Errorf("waiting for Source %s: it is not ready, or does not exist", source)
}

// mayRead reports whether the status of the synced Source may describe another.
func (o *ordering) mayRead(ctx context.Context, k object.Key) bool {
	if k.Namespace == o.session.source.Namespace {
		return true
	}
	_, err := o.session.client.Get(ctx, k)
	return err == nil || apierrors.IsNotFound(err)
}

func (o *ordering) checkReady(other *api.Source) error {
	if other.Status.ObservedGeneration != other.Generation || !meta.IsStatusConditionTrue(other.Status.Conditions, api.SourceReady) {
		return errors.New("it is not ready")
	}
	if own := o.session.source.Spec; other.Spec.Repo == own.Repo && other.Spec.Ref == own.Ref && other.Status.AppliedRevision != o.commit.String() {
		return fmt.Errorf("it has not applied %s", o.commit)
	}
	return nil
}

// listDependents returns the Sources that wait for the one that has changed.
// Failed syncs wake nobody, or the members of a cycle would wake each other forever.
func (l *Loop) listDependents(c controller.Change) []object.Key {
	if !c.Old.IsZero() && !c.New.IsZero() && c.Old.Meta().Generation == c.New.Meta().Generation {
		if s, err := api.Decode[api.Source](c.New); err != nil || !meta.IsStatusConditionTrue(s.Status.Conditions, api.SourceReady) {
			return nil
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var keys []object.Key
	for k, m := range l.memories {
		if m.awaited[c.Object().Key()] {
			keys = append(keys, k)
		}
	}
	return keys
}

func getSource(ctx context.Context, c api.Client, k object.Key) (*api.Source, error) {
	o, err := c.Get(ctx, k)
	if err != nil {
		return nil, err
	}
	return api.Decode[api.Source](o)
}
