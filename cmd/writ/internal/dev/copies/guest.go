package copies

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
)

const (
	otherNamespaceHint = "name another namespace with --copy-namespace"
	collisionHint      = "rename or delete it, leave it out with --only, or " + otherNamespaceHint
)

// ChooseNamespace returns the Request.Namespace for a user who has named none. It is empty if the
// user may create namespaces, and is otherwise the context's namespace.
func ChooseNamespace(ctx context.Context, ui *terminal.Printer, c *deploy.Cluster) (string, error) {
	// A namespace without a name is invalid, so only a lack of rights makes it forbidden.
	nameless, err := api.Encode(api.Namespace, &corev1.Namespace{})
	if err != nil {
		return "", err
	}
	if _, err := c.Direct.Rehearse(ctx, nameless); !apierrors.IsForbidden(err) {
		return "", ctx.Err()
	}

	if !hasContextNamespace(c) {
		hint := "pass --copy-namespace NAMESPACE to run the copy in an existing namespace"
		return "", newError(hint, "you may not create namespaces, and %s names none of its own", c)
	}
	ui.Step("note", "you may not create namespaces, so the copy runs in the context's namespace, %s", c.Namespace)
	return c.Namespace, nil
}

func hasContextNamespace(c *deploy.Cluster) bool { return c.Namespace != metav1.NamespaceDefault }

// checkHostNamespace fails if a namespace cannot take a new guest.
func (c *Copy) checkHostNamespace(ctx context.Context) error {
	namespace, err := c.Cluster.Direct.Get(ctx, api.Namespace.Key("", c.Namespace))
	switch {
	case apierrors.IsNotFound(err):
		return newError(otherNamespaceHint+", or leave the flag out to create one", "namespace %s does not exist", c.Namespace)
	case apierrors.IsForbidden(err): // the plan shows whether the user may write there
	case err != nil:
		return fmt.Errorf("read namespace %s: %w", c.Namespace, err)
	default:
		owner, err := parseMark(namespace)
		if err != nil {
			return err
		}
		if owner != nil {
			return newError(otherNamespaceHint, "namespace %s belongs to the %s", c.Namespace, owner.Identity)
		}
	}

	for _, release := range []string{c.sourceRelease, c.Release} {
		_, err := c.Cluster.Get(ctx, api.ReleaseKind.Key(c.Namespace, release))
		if err == nil {
			return newError(otherNamespaceHint, "namespace %s has the release %s, which is not the %s; nothing was applied", c.Namespace, release, c.Identity)
		}
		if !apierrors.IsNotFound(err) {
			return explainMarkError("read", c.Identity, err)
		}
	}
	return nil
}

// explainCollisions replaces the planner's advice to adopt, which a guest never does.
func explainCollisions(err error) error {
	return locate.MapDiagnostics(err, func(d *diag.Diagnostic) {
		if slices.Contains([]string{"APPLY002", "APPLY004"}, d.Code) {
			d.Hint = collisionHint
		}
	})
}
