package desired

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// expandForWrit gives the documents the form in which Writ's server acts on them.
func (p *builder) expandForWrit(ctx context.Context) error {
	if err := checkProtocol(ctx, p.Cluster.Client); err != nil && len(p.Bundle.Documents) > 0 { // every member can delete
		return err
	}
	if err := p.expandStoredOperators(ctx); err != nil {
		return err
	}
	return p.joinInstances(ctx)
}

// A ProtocolReader is a client that can tell the protocol levels of the members of Writ's cluster.
type ProtocolReader interface {
	ReadProtocol(context.Context) (*api.ProtocolReport, error)
}

// checkProtocol refuses to write to Writ's cluster while a server or an agent is older than
// this client, because that member might drop or ignore a part of what is written.
func checkProtocol(ctx context.Context, c api.Client) error {
	reader, ok := c.(ProtocolReader)
	if !ok {
		return nil
	}

	report, err := reader.ReadProtocol(ctx)
	if err != nil {
		return err
	}
	if err := report.Check(); err != nil {
		message, hint, _ := strings.Cut(err.Error(), "; ")
		return diag.List{{Code: api.CodeUpgradeNeeded, Message: message, Hint: hint}}
	}
	return nil
}

// expandStoredOperators expands the Dependencies on those classes of operators that only
// Writ's cluster has. Rendering has expanded the others.
func (p *builder) expandStoredOperators(ctx context.Context) error {
	stored, err := p.readStoredClasses(ctx)
	if err != nil {
		return err
	}

	if slices.ContainsFunc(stored, isOperatorBlueprint) {
		bound, err := p.Bundle.Bind(nil, stored...)
		if err != nil {
			return err
		}

		p.Given = p.Given.WithDocuments(bound.Documents)
		if err := p.placeGiven(ctx); err != nil {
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
func (p *builder) readStoredClasses(ctx context.Context) (stored []object.Object, err error) {
	known := map[object.Key]object.Object{}
	for doc := range manifest.All(p.Bundle) {
		if doc.Group() == api.Group {
			known[doc.Key()] = doc
		}
	}

	get := access.GetterFunc(func(k object.Key) (object.Object, bool) {
		if _, isKnown := known[k]; !isKnown && k.Name != "" && err == nil {
			known[k], err = request.Get(ctx, p.Cluster.Client, k)
			if apierrors.IsForbidden(err) {
				err = nil
			}
			if !known[k].IsZero() {
				stored = append(stored, known[k])
			}
		}
		return known[k], !known[k].IsZero()
	})

	for doc := range manifest.All(p.Bundle) {
		if d := access.ReadDeclaration(doc); d != nil {
			access.FindClassOperator(get, d.Spec.Class)
		}
	}
	return stored, err
}

// joinInstances leaves out the implied ServiceInstances that exist outside the release, so that
// several releases can share one. The release that came first declares it.
func (p *builder) joinInstances(ctx context.Context) error {
	expanded, err := p.Bundle.ExpandShorthands() // a stored revision may have some
	if err != nil {
		return err
	}

	var errs diag.List
	readLive := access.GetterFunc(func(k object.Key) (object.Object, bool) {
		live, readErr := p.Cluster.Get(ctx, k)
		errs = append(errs, diag.From(readErr)...)
		return live, !live.IsZero()
	})

	documents := slices.DeleteFunc(slices.Clone(expanded.Documents), func(doc render.Document) bool {
		ours := access.ReadDeclaration(doc.Object)
		if ours == nil || ours.Tenancy == api.InstanceNamed {
			return false
		}
		live, exists := readLive(ours.Key())
		if !exists || p.Record.Holds(live) || p.Adopt || p.Renamed != nil {
			return false
		}

		theirs := access.ReadDeclaration(live)
		if theirs.Tenancy == api.InstanceNamed && !ours.HasSettings() {
			return true
		}

		// This release declares the instance if the other one stops doing so, which must change nothing.
		theirs.Tenancy = ours.Tenancy
		if want, have := access.DescribeSettings(readLive, ours), access.DescribeSettings(readLive, theirs); want != have {
			errs = append(errs, diag.Diagnostic{
				Code: api.CodeSharedParams, Pos: doc.Origin.Field(".spec"), Object: ours.Key().String(),
				Message: fmt.Sprintf("the release wants %s, but the instance exists outside the release as %s", want, have),
				Hint:    "give the same params and deletionPolicy here, or change them first in the release that declares the instance",
			})
		}
		return true
	})

	p.Bundle = expanded.WithDocuments(documents)
	return errs.Err()
}
