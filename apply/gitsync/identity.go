package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// isUnrestricted reports whether a Source was stored before authors were recorded.
func isUnrestricted(s *api.Source) bool {
	return s.Spec.ServiceAccountName == "" && s.Status.Author == nil
}

// connectAs returns the client with which a Source reads its Secrets and applies.
// own is the controller's client.
func (l *Loop) connectAs(ctx context.Context, own api.Client, s *api.Source) (api.Client, error) {
	user := s.Status.Author
	switch account := s.Spec.ServiceAccountName; {
	case account != "":
		// Impersonation alone would outlive the deletion of the account.
		if _, err := own.Get(ctx, api.ServiceAccount.Key(s.Namespace, account)); err != nil {
			return nil, fmt.Errorf(".spec.serviceAccountName: %w", err)
		}
		user = &api.SourceUser{Username: "system:serviceaccount:" + s.Namespace + ":" + account}
	case !l.o.Target.ServesWritKinds(): // nothing protects status.author there
		return nil, errors.New(".spec.serviceAccountName is required on Kubernetes")
	case user == nil, slices.Contains(user.Groups, "system:masters"):
		return own, nil
	}
	if l.o.Impersonate == nil || user.Username == "" {
		return nil, fmt.Errorf("this controller cannot impersonate %q", user.Username)
	}
	return l.o.Impersonate(ctx, *user)
}

// confinePlan refuses a plan that leaves the namespaces of a confined Source. The first plan
// fixes the release's namespace, so that no later commit can choose another.
func confinePlan(s *api.Source, plan *apply.Plan, documents []render.Document) error {
	if !s.Status.Confined || s.Spec.ServiceAccountName != "" {
		return nil
	}

	refuse := func(k object.Key, problem string) error {
		return fmt.Errorf("%s %s; to allow that, bind the roles that it needs to a ServiceAccount in namespace %s, "+
			"and run 'writ sync add %s %s -n %[3]s --update --service-account NAME'", k, problem, s.Namespace, s.Name, s.Spec.Repo)
	}
	home := cmp.Or(s.Status.ReleaseNamespace, plan.Namespace)
	own := slices.Compact([]string{s.Namespace, home})

	keys := append([]object.Key{api.ReleaseKind.Key(plan.Namespace, plan.Release)}, plan.DeleteHooks...)
	for _, o := range plan.Objects {
		keys = append(keys, o.Key)
		if o.Action == apply.Update && isNamespace(o.Key) && slices.ContainsFunc(o.Changes, changesPodSecurity) {
			return refuse(o.Key, "would get another Pod Security level")
		}
	}
	for _, k := range keys {
		isOwn := slices.Contains(own, k.Namespace) || isNamespace(k) && slices.Contains(own, k.Name)
		if !isOwn {
			return refuse(k, "is outside the Source's namespaces ("+strings.Join(own, ", ")+")")
		}
	}

	for _, d := range documents {
		if !api.SourceKind.Is(d.Object) {
			continue
		}
		if nested, err := api.Decode[api.Source](d.Object); err != nil || nested.Spec.ServiceAccountName == "" {
			return refuse(d.Object.Key(), "names no ServiceAccount, so it could sync to any namespace")
		}
	}

	s.Status.ReleaseNamespace = home
	return nil
}

func isNamespace(k object.Key) bool { return k == api.Namespace.Key("", k.Name) }

func changesPodSecurity(c apply.FieldChange) bool {
	return strings.Contains(c.Path, "pod-security.kubernetes.io/")
}

// findFallbackNamespace returns the namespace for a project that names none, or ""
// for "default". A release that is already in "default" stays there.
func findFallbackNamespace(s *api.Source) string {
	isLimited := s.Spec.ServiceAccountName != "" || s.Status.Confined
	if !isLimited || s.Namespace == "default" || strings.HasPrefix(s.Status.Release, "default/") {
		return ""
	}
	return s.Namespace
}

// suggestNamespace locates the error of a plan. If a Source elsewhere may not create
// its release in "default", it adds the likely fix.
func suggestNamespace(s *api.Source, r *Rendering, err error) error {
	if !apierrors.IsForbidden(err) || r.Namespace != "default" || s.Namespace == "default" || s.Status.Release != "" {
		return r.Locate(err)
	}
	return fmt.Errorf(`%w; to use the Source's namespace instead, set "namespace: %s" in %s`, r.Locate(err), s.Namespace, render.ProjectFile)
}

// usesSubmodules is false for unrestricted Sources, so that an upgrade does not
// change what they apply.
func usesSubmodules(s *api.Source) bool { return !s.Spec.SkipSubmodules && !isUnrestricted(s) }
