package gitsync

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// settled is a state in which a plan had nothing to do. While the documents and
// the versions of the live objects stay the same, the next one has not either.
type settled struct {
	commit     string
	generation int64
	made       made
	versions   map[object.Key]string
}

// settle remembers the state that p.plan was computed against, or, where it was
// applied, has led to.
func settle(ctx context.Context, p *pass, result *apply.Result) *settled {
	s := &settled{commit: p.commit.ID, generation: p.source.Generation, made: *p.made, versions: map[object.Key]string{}}
	for _, o := range p.plan.Objects {
		if o.Base != nil && o.Action != apply.Delete && o.Action != apply.Orphan {
			s.versions[o.Key] = o.Base.ResourceVersion
		} else if o.Action == apply.Create {
			s.versions[o.Key] = ""
		}
	}
	release := p.release
	if result != nil {
		for _, o := range result.Objects {
			s.versions[o.Key()] = o.Meta().ResourceVersion
		}
		var err error
		if release, err = getRelease(ctx, p.client, p.rendering.Namespace, p.rendering.Release); err != nil || release.Spec.Revision != result.Release {
			return nil
		}
	}
	s.versions[api.ReleaseKind.Key(p.rendering.Namespace, p.rendering.Release)] = release.ResourceVersion
	return s
}

// of says whether the state is of the commit that p has fetched.
func (s *settled) of(p *pass) bool {
	return s != nil && s.generation == p.source.Generation && s.commit == p.commit.ID
}

// same says whether it is of the documents that p has made.
func (s *settled) same(p *pass) bool {
	return s != nil && s.generation == p.source.Generation && s.made == *p.made
}

// holds says whether the live objects are as they were.
func (s *settled) holds(ctx context.Context, c api.Client) bool {
	for k, version := range s.versions {
		o, err := c.Get(ctx, k)
		if err != nil || o.Meta().ResourceVersion != version {
			return false
		}
	}
	return true
}

// getRelease returns an empty Release if there is none.
func getRelease(ctx context.Context, c api.Client, namespace, name string) (*api.Release, error) {
	o, err := c.Get(ctx, api.ReleaseKind.Key(namespace, name))
	if apierrors.IsNotFound(err) {
		return &api.Release{}, nil
	}
	if err != nil {
		return nil, err
	}
	return api.Decode[api.Release](o)
}
