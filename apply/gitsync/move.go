package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// mover is the apply.Mover of one plan. It renders the Sources that follow the same
// ref of the same repository, so the order in which they sync does not matter. Of
// other Sources it knows only their status and their release.
type mover struct {
	session   *session
	candidate *candidate
	offline   bool
	// sources are all others, once they are needed.
	sources []*api.Source
	listed  bool
	// awaited are the objects that another Source has yet to give up.
	awaited []object.Key
	// siblings are the Sources to wake.
	siblings []object.Key
	// failure is a transient error that kept a Source from being rendered.
	failure error
}

// maxAwaited bounds the size of a status.
const maxAwaited = 2000

func keyOf(s *api.Source) object.Key { return api.SourceKind.Key(s.Namespace, s.Name) }

func (m *mover) listOthers(ctx context.Context) (_ []*api.Source, err error) {
	if !m.listed {
		m.sources, err = listVisibleSources(ctx, m.session.env.Client, m.session.source.Namespace)
		m.sources = slices.DeleteFunc(m.sources, func(s *api.Source) bool { return s.UID == m.session.source.UID || s.DeletionTimestamp != nil })
		m.listed = err == nil
	}
	return m.sources, err
}

// FindSuccessor returns the Source whose documents have an object.
func (m *mover) FindSuccessor(ctx context.Context, live object.Object) (string, error) {
	others, err := m.listOthers(ctx)
	for _, s := range others {
		awaits := slices.Contains(s.Status.Awaiting, live.Key())
		wants := awaits
		if has, known := m.findDocument(ctx, s, live.Key()); known {
			wants = has
		}
		if wants && m.isEntitled(ctx, s, live) {
			if awaits {
				m.siblings = append(m.siblings, keyOf(s))
			}
			return "Source " + s.Namespace + "/" + s.Name, nil
		}
	}
	return "", err
}

// isEntitled reports whether a Source could delete an object itself. Otherwise a
// tenant could keep another's objects from being pruned.
func (m *mover) isEntitled(ctx context.Context, s *api.Source, live object.Object) bool {
	c, err := m.session.loop.connectAs(ctx, m.session.env.Client, s)
	if err == nil {
		_, err = c.Transact(ctx, api.Transaction{DryRun: true, Operations: []api.Operation{{Action: api.ActionDelete, Object: live, UID: live.Meta().UID}}})
	}
	return err == nil || transient(err) && !apierrors.IsUnauthorized(err)
}

// MayTakeOver allows it if the holder is synced by a Source that no longer has the object.
func (m *mover) MayTakeOver(ctx context.Context, k object.Key, holder *api.Release, inDocuments bool) (bool, error) {
	if holder == nil { // a Source whose release this one may not read must not delete it either
		m.awaited = append(m.awaited, k)
		return false, nil
	}
	others, err := m.listOthers(ctx)
	i := slices.IndexFunc(others, func(s *api.Source) bool { return holder.Spec.AppliedBy == appliedByPrefix+s.Namespace+"/"+s.Name })
	if i < 0 {
		return false, err
	}
	s := others[i]
	if has, known := m.findDocument(ctx, s, k); known && !s.Spec.Suspend {
		inDocuments = has
	}
	if inDocuments {
		m.awaited = append(m.awaited, k)
		if !slices.Contains(m.session.before.Awaiting, k) { // it may be waiting for approval to delete the object
			m.siblings = append(m.siblings, keyOf(s))
		}
	}
	return !inDocuments, nil
}

// findDocument reports whether another Source has an object at the commit of the candidate.
func (m *mover) findDocument(ctx context.Context, s *api.Source, k object.Key) (has, known bool) {
	own := m.session.source.Spec
	if strings.TrimSuffix(s.Spec.Repo, ".git") != strings.TrimSuffix(own.Repo, ".git") || s.Spec.Ref != own.Ref {
		return false, false
	}

	cache := m.candidate.siblingKeys
	keys, listed := cache[getSpecVersion(s)]
	if !listed && m.offline {
		return true, true // nothing that it may have is deleted or taken
	}
	if !listed && m.failure == nil {
		keys = m.listKeys(ctx, s)
		if m.failure == nil {
			cache[getSpecVersion(s)] = keys
		}
	}
	return keys[k], keys != nil
}

// listKeys returns the objects of a Source, or nil if it does not render, which it
// reports itself. All passes of a commit share the result.
func (m *mover) listKeys(ctx context.Context, s *api.Source) map[object.Key]bool {
	r := m.session.loop.join(m.session.source, m.session.memory)
	remote, err := m.session.remote(ctx)
	if err != nil {
		m.failure = err
		return nil
	}
	tree, _, err := r.open(ctx, m.session.loop.o, remote, git.Signers{}, time.Time{})
	defer tree.close()
	if err != nil || tree.ID != m.candidate.commit.ID {
		m.failure = cmp.Or(err, errors.New("a newer commit has arrived"))
		return nil
	}
	request := buildRequest(s, tree.tree)
	id := fmt.Sprintf("%q %q %q %q %q", request.Tree, request.Path, request.Environments, request.Inputs, request.FallbackNamespace)
	r.listing.Lock()
	defer r.listing.Unlock()
	if keys, ok := r.keys[id]; ok {
		return keys
	}
	var keys map[object.Key]bool
	if renderings, err := m.session.loop.render(ctx, request); err == nil {
		one := renderings[0]
		keys, err = apply.ListKeys(ctx, m.session.client, one.Bundle, apply.Options{Release: one.Release, Namespace: one.Namespace, Target: m.session.loop.o.Target})
		if transient(err) {
			m.failure = err
		}
	}
	if m.failure = cmp.Or(m.failure, ctx.Err()); m.failure == nil {
		r.keys[id] = keys
	}
	return keys
}
