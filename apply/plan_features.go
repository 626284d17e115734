package apply

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/feature"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// checkFeatures refuses the documents and the settings of the release that the cluster cannot
// enforce yet. A current leader would refuse them in the dry run, but an older one may not.
func (p *planner) checkFeatures(ctx context.Context) error {
	release, err := p.draftReleaseSettings()
	if err != nil {
		return err
	}
	usesFeature := func(d render.Document) bool { return len(feature.ListUsed(d.Object)) > 0 }
	if !slices.ContainsFunc(p.bundle.Documents, usesFeature) && !feature.NeedsCheck(p.release.Object, release) {
		return nil
	}

	support := p.facts.ReadFeatures().Value
	if support == nil {
		return p.facts.Err()
	}

	var list diag.List
	for _, problem := range feature.Check(support, p.release.Object, release) {
		list = append(list, describeFeatureProblem(release, problem))
	}
	for _, d := range p.bundle.Documents {
		found, err := p.checkDocumentFeatures(ctx, support, d)
		if err != nil {
			return err
		}
		list = append(list, found...)
	}
	return list.Err()
}

// draftReleaseSettings returns the next Release with only the fields that need a feature.
func (p *planner) draftReleaseSettings() (object.Object, error) {
	var release api.Release
	release.Name = p.options.Release
	release.Namespace = p.options.Namespace
	release.Spec.RenamedFrom = p.release.Spec.RenamedFrom
	release.Spec.PodLabel = p.release.Spec.PodLabel
	return api.Encode(api.ReleaseKind, &release)
}

func (p *planner) checkDocumentFeatures(ctx context.Context, support *api.FeatureSupport, d render.Document) (diag.List, error) {
	if len(feature.Check(support, object.Object{}, d.Object)) == 0 {
		return nil, nil // the live object does not matter
	}

	live, err := p.live.get(ctx, d.Object.Key())
	if err != nil {
		return nil, err
	}

	var list diag.List
	kind, _ := api.Lookup(d.Object.Group(), d.Object.Kind())
	for _, problem := range feature.Check(support, live, d.Object) {
		found := describeFeatureProblem(d.Object, problem)
		found.Pos = d.Origin.Field(diff.Keyed(kind, d.Object.Tree(), problem.Path))
		list = append(list, found)
	}
	return list, nil
}

func describeFeatureProblem(o object.Object, problem api.Problem) diag.Diagnostic {
	return diag.Diagnostic{Code: problem.Code, Object: o.Key().String(), Path: problem.Path, Message: problem.Message, Hint: problem.Hint}
}
