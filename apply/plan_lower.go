package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// minSeed is the least length of a seed for credentials, in bytes.
const minSeed = 32

// ExportForKubernetes compiles a release's Dependencies with the settings in
// b.Kubernetes, and returns documents that any tool can apply to Kubernetes.
//
// It does not contact a cluster, so generated credentials are derived from seed. If
// there are any, seed must be at least 32 bytes long, secret, and the same in every
// call. The seed also keys the digests by which pods restart for new Secret values.
func ExportForKubernetes(b *render.Bundle, release, seed string) (_ *render.Bundle, warnings []string, err error) {
	if b, err = b.WithDefaults(); err != nil {
		return nil, nil, err
	}

	b, untracked, err := exportSecretVersions(b, seed)
	if err != nil {
		return nil, nil, err
	}

	documents, warnings, err := compileDocuments(b, lower.Options{Release: release, Exported: true})
	if err != nil {
		return nil, nil, err
	}
	if i := slices.IndexFunc(documents, func(d render.Document) bool { return lower.NeedsSeed(d.Object) }); i >= 0 && len(seed) < minSeed {
		return nil, nil, diag.List{{
			Code: "DEP010", Pos: documents[i].Origin.Pos, Object: documents[i].Object.Key().String(),
			Message: "generated credentials need a seed of at least 32 bytes, to be the same in every render",
			Hint:    "run 'openssl rand -hex 32 > FILE' once, keep FILE secret, and pass --seed-file FILE",
		}}
	}
	documents, err = lower.FillSecrets(documents, nil, seed+release)
	return b.WithDocuments(documents), append(warnings, untracked...), err
}

func compileDocuments(b *render.Bundle, o lower.Options) ([]render.Document, []string, error) {
	return lower.Compile(b.Documents, addSettings(o, b))
}

func addSettings(o lower.Options, b *render.Bundle) lower.Options {
	if b.Kubernetes != nil {
		o.Settings = *b.Kubernetes
	}
	return o
}

// lowerDocuments replaces Writ's kinds for Kubernetes. The history records the
// result, so a rollback has only its credentials to fill in.
func (p *planner) lowerDocuments(ctx context.Context) error {
	documents, warnings, err := compileDocuments(p.bundle, lower.Options{
		Release: cmp.Or(p.release.Spec.PodLabel, p.options.Release),
		Synced:  p.options.Poll,
		GetLive: func(k object.Key) (object.Object, error) { return request.Get(ctx, p.client, k) },
		GetService: func(k object.Key) (object.Object, error) {
			if _, pruned := p.release.UIDs[k]; pruned {
				return object.Object{}, nil
			}
			return request.Get(ctx, p.client, k)
		},
		Facts: p.facts,
	})
	if err := cmp.Or(p.facts.Err(), err); err != nil {
		return err
	}
	documents, oldLogins, err := fillCredentials(ctx, p.client, documents, p.options.Rollback > 0)
	if err != nil {
		return err
	}
	p.warnOfOldLogins(oldLogins)
	p.warnings = append(p.warnings, warnings...)
	if p.bundle, err = p.kinds.place(ctx, p.bundle.WithDocuments(documents), p.options.Namespace, Kube); err != nil {
		return err
	}
	if err := p.skipUnservedSources(ctx); err != nil {
		return err
	}
	return p.adoptRetainedData(ctx)
}

func (p *planner) skipUnservedSources(ctx context.Context) (err error) {
	p.skipDocuments(func(doc object.Object) string {
		served := true
		if api.SourceKind.Is(doc) && err == nil {
			_, served, err = p.kinds.of(ctx, doc.Key())
		}
		if served {
			return ""
		}
		return "the cluster has no sync controller; see 'writ sync install'"
	})
	return err
}

// adoptRetainedData gives an instance the claims and Secrets of its predecessor.
func (p *planner) adoptRetainedData(ctx context.Context) error {
	for doc := range documentsOf(p.bundle) {
		if _, held := p.release.UIDs[doc.Key()]; held || lower.FindDataOwner(doc) == "" {
			continue
		}
		live, err := p.live.get(ctx, doc.Key())
		if err != nil {
			return err
		}
		if lower.FindDataOwner(live) == lower.FindDataOwner(doc) && p.release.Others[doc.Key()] == nil {
			p.release.UIDs[doc.Key()] = live.Meta().UID
			p.warnings = append(p.warnings, doc.Key().String()+" was retained from an earlier instance, and is used again")
		}
	}
	return nil
}

// skipDocuments removes the documents for which explain returns a reason. An
// object that the release already has under such a name stays as it is.
func (p *planner) skipDocuments(explain func(object.Object) string) {
	rest := *p.bundle
	rest.Documents = slices.DeleteFunc(slices.Clone(rest.Documents), func(d render.Document) bool {
		why := explain(d.Object)
		if why != "" {
			p.skipped[d.Object.Key()] = true
			p.warnings = append(p.warnings, fmt.Sprintf("%s is skipped: %s", d.Object.Key(), why))
		}
		return why != ""
	})
	p.bundle = &rest
}
