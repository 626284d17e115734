package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// joinInstances leaves out the implied ServiceInstances that exist outside the release, so that
// several releases can share one. The release that came first declares it.
func (p *planner) joinInstances(ctx context.Context) error {
	expanded, err := p.bundle.ExpandShorthands() // a stored revision may have some
	if err != nil {
		return err
	}

	var errs diag.List
	readLive := access.GetterFunc(func(k object.Key) (object.Object, bool) {
		live, readErr := p.live.get(ctx, k)
		errs = append(errs, diag.From(readErr)...)
		return live, !live.IsZero()
	})

	documents := slices.DeleteFunc(slices.Clone(expanded.Documents), func(doc render.Document) bool {
		ours := access.ReadDeclaration(doc.Object)
		if ours == nil || ours.Tenancy == api.InstanceNamed {
			return false
		}
		live, exists := readLive(ours.Key())
		if !exists || p.release.Holds(live) || p.options.Adopt || p.renamed != nil {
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

	p.bundle = expanded.WithDocuments(documents)
	return errs.Err()
}
