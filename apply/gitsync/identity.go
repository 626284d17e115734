package gitsync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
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
