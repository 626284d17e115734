package apply

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// expandStoredOperators expands the Dependencies on those classes of operators that only
// Writ's cluster has. Rendering has expanded the others.
func (p *planner) expandStoredOperators(ctx context.Context) error {
	stored, err := p.readStoredClasses(ctx)
	if err != nil {
		return err
	}

	if slices.ContainsFunc(stored, isOperatorBlueprint) {
		bound, err := p.bundle.Bind(nil, stored...)
		if err != nil {
			return err
		}

		p.given = p.given.WithDocuments(bound.Documents)
		p.bundle, err = p.kinds.place(ctx, p.given, p.options.Namespace, p.options.Target)
		if err != nil {
			return err
		}
	}
	return p.adoptRetainedData(ctx)
}

func isOperatorBlueprint(o object.Object) bool {
	if !api.BlueprintKind.Is(o) {
		return false
	}
	b, err := api.Decode[api.Blueprint](o)
	return err == nil && b.Spec.Operator != nil
}

// readStoredClasses returns the classes and Blueprints that the documents use and lack.
// The server reports those that are missing.
func (p *planner) readStoredClasses(ctx context.Context) (stored []object.Object, err error) {
	known := map[object.Key]object.Object{}
	for doc := range documentsOf(p.bundle) {
		if doc.Group() == api.Group {
			known[doc.Key()] = doc
		}
	}

	get := access.GetterFunc(func(k object.Key) (object.Object, bool) {
		if _, isKnown := known[k]; !isKnown && k.Name != "" && err == nil {
			known[k], err = request.Get(ctx, p.client, k)
			if apierrors.IsForbidden(err) {
				err = nil
			}
			if !known[k].IsZero() {
				stored = append(stored, known[k])
			}
		}
		return known[k], !known[k].IsZero()
	})

	for doc := range documentsOf(p.bundle) {
		if d := access.ReadDeclaration(doc); d != nil {
			access.FindClassOperator(get, d.Spec.Class)
		}
	}
	return stored, err
}
