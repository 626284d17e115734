package gitsync

import (
	"context"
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

// mover is the apply.Mover of one pass. It renders the Sources that follow the same
// ref of the same repository, so the order in which they sync does not matter. Of
// other Sources it knows only their status and their release.
type mover struct {
	pass *pass
	// sources are all others, once they are needed.
	sources []*api.Source
	listed  bool
	// documents has the keys of each rendered Source; nil if that failed.
	documents map[object.Key]map[object.Key]bool
	// awaited are the objects that another Source has yet to give up.
	awaited []object.Key
	// outdated is set if a newer commit kept a Source from being rendered.
	outdated bool
}

func keyOf(s *api.Source) object.Key { return api.SourceKind.Key(s.Namespace, s.Name) }

func (m *mover) listOthers(ctx context.Context) (_ []*api.Source, err error) {
	if !m.listed {
		m.sources, err = listVisibleSources(ctx, m.pass.env.Client, m.pass.source.Namespace)
		m.sources = slices.DeleteFunc(m.sources, func(s *api.Source) bool { return s.UID == m.pass.source.UID || s.DeletionTimestamp != nil })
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
				m.pass.siblings = append(m.pass.siblings, keyOf(s))
			}
			return "Source " + s.Namespace + "/" + s.Name, nil
		}
	}
	return "", err
}

// isEntitled reports whether a Source could delete an object itself. Otherwise a
// tenant could keep another's objects from being pruned.
func (m *mover) isEntitled(ctx context.Context, s *api.Source, live object.Object) bool {
	c, err := m.pass.loop.connectAs(ctx, m.pass.env.Client, s)
	if err == nil {
		_, err = c.Transact(ctx, api.Transaction{DryRun: true, Operations: []api.Operation{{Action: api.ActionDelete, Object: live, UID: live.Meta().UID}}})
	}
	return err == nil || transient(err) && !apierrors.IsUnauthorized(err)
}

// MayTakeOver allows it if the holder is synced by a Source that no longer has the object.
func (m *mover) MayTakeOver(ctx context.Context, k object.Key, holder *api.Release, inDocuments bool) (bool, error) {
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
		if !slices.Contains(m.pass.before.Awaiting, k) { // it may be waiting for approval to delete the object
			m.pass.siblings = append(m.pass.siblings, keyOf(s))
		}
	}
	return !inDocuments, nil
}

// findDocument reports whether another Source has an object at the commit of this pass.
func (m *mover) findDocument(ctx context.Context, s *api.Source, k object.Key) (has, known bool) {
	own := m.pass.source.Spec
	if strings.TrimSuffix(s.Spec.Repo, ".git") != strings.TrimSuffix(own.Repo, ".git") || s.Spec.Ref != own.Ref {
		return false, false
	}
	keys, rendered := m.documents[keyOf(s)]
	if !rendered {
		keys, _ = m.render(ctx, s) // that Source reports its own errors
		m.documents[keyOf(s)] = keys
	}
	return keys[k], keys != nil
}

func (m *mover) render(ctx context.Context, s *api.Source) (map[object.Key]bool, error) {
	p := m.pass
	remote, err := p.remote(ctx)
	if err != nil {
		return nil, err
	}
	tree, _, err := p.loop.join(p.source, p.memory).open(ctx, p.loop.o, remote, git.Signers{}, time.Time{})
	defer tree.close()
	if err != nil {
		return nil, err
	}
	if tree.ID != p.commit.ID {
		m.outdated = true
		return nil, fmt.Errorf("the repository has moved to %s", tree.Commit)
	}
	renderings, err := p.loop.render(ctx, buildRequest(s, tree.tree))
	if err != nil {
		return nil, err
	}
	r := renderings[0]
	return apply.ListKeys(ctx, p.client, r.Bundle, apply.Options{Release: r.Release, Namespace: r.Namespace, Target: p.loop.o.Target})
}
