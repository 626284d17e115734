package gitsync

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// confine refuses a plan that uses its author's rights outside the namespaces of a confined
// Source. The first plan fixes the release's namespace, so that no later commit can choose another.
func (a *attempt) confine(ctx context.Context, plan *apply.Plan) error {
	s := a.source
	if !s.Status.Confined || s.Spec.ServiceAccountName != "" {
		return nil
	}

	home := cmp.Or(s.Status.ReleaseNamespace, plan.Namespace)
	own := slices.Compact([]string{s.Namespace, home})
	problem := findTrespass(plan, a.candidate.rendering.Documents, own)
	if problem == "" {
		var err error
		if problem, err = findUnofferedTarget(ctx, a.client, plan, own); err != nil {
			return err
		}
	}
	if problem != "" {
		return fmt.Errorf("%s; to allow that, bind the roles that it needs to a ServiceAccount in namespace %s, "+
			"and run 'writ sync add %s %s -n %[2]s --update --service-account NAME'", problem, s.Namespace, s.Name, s.Spec.Repo)
	}

	s.Status.ReleaseNamespace = home
	return nil
}

// findTrespass describes a write whose effect leaves the namespaces own, or returns "".
func findTrespass(plan *apply.Plan, documents []render.Document, own []string) string {
	keys := []object.Key{api.ReleaseKind.Key(plan.Namespace, plan.Release)}
	for _, h := range plan.DeleteHooks {
		keys = append(keys, h.Key)
	}
	for _, o := range plan.Objects {
		keys = append(keys, o.Key)
		if o.Action == apply.Update && isNamespace(o.Key) && slices.ContainsFunc(o.Changes, changesPodSecurity) {
			return o.Key.String() + " would get another Pod Security level"
		}
	}

	for _, k := range keys {
		isOwn := slices.Contains(own, k.Namespace) || isNamespace(k) && slices.Contains(own, k.Name)
		if !isOwn {
			return fmt.Sprintf("%s is outside the Source's namespaces (%s)", k, strings.Join(own, ", "))
		}
	}

	for _, d := range documents {
		if !api.SourceKind.Is(d.Object) {
			continue
		}
		if nested, err := api.Decode[api.Source](d.Object); err != nil || nested.Spec.ServiceAccountName == "" {
			return d.Object.Key().String() + " names no ServiceAccount, so it could sync to any namespace"
		}
	}
	return ""
}

// findUnofferedTarget describes a write that leads to a Service of another namespace without an
// Offer, or returns "". The server would take the author's rights for the provider's consent.
func findUnofferedTarget(ctx context.Context, c api.Client, plan *apply.Plan, own []string) (string, error) {
	for _, o := range plan.Objects {
		for _, k := range listForeignServices(o) {
			if slices.Contains(own, k.Namespace) {
				continue
			}

			_, err := c.Get(ctx, api.OfferKind.Key(k.Namespace, k.Name))
			if apierrors.IsNotFound(err) {
				return fmt.Sprintf("%s leads to %s, which has no Offer", o.Key, k), nil
			}
			if err != nil && !apierrors.IsForbidden(err) { // a tenant has no rights there to lend
				return "", fmt.Errorf("read the Offer of %s: %w", k, err)
			}
		}
	}
	return "", nil
}

// listForeignServices returns what a written Dependency or ExternalName Service leads to.
func listForeignServices(o apply.ObjectPlan) []object.Key {
	if o.Object.IsZero() {
		return nil
	}
	if d := render.DecodeDependency(o.Object); d != nil {
		return access.ListForeignServices(access.NewObjects(nil), d)
	}
	if !api.Service.Is(o.Object) {
		return nil
	}

	k, isAlias := access.ParseServiceHost(reference.Node{Value: o.Object.Tree()}.Text("spec.externalName"))
	if !isAlias || k == api.Service.Key(api.APIServiceNamespace, api.APIServiceName) {
		return nil
	}
	return []object.Key{k}
}

func isNamespace(k object.Key) bool { return k == api.Namespace.Key("", k.Name) }

func changesPodSecurity(c apply.FieldChange) bool {
	return strings.Contains(c.Path, "pod-security.kubernetes.io/")
}
