package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
)

// anyResource is for errors that are about no one resource.
var anyResource = schema.GroupResource{}

func resourceOf(k api.Kind) schema.GroupResource {
	return schema.GroupResource{Group: k.Group, Resource: k.Resource}
}

func notFound(k api.Kind, name string) error { return apierrors.NewNotFound(resourceOf(k), name) }

func conflict(k api.Kind, name, why string) error {
	return apierrors.NewConflict(resourceOf(k), name, errors.New(why))
}

// stale is Kubernetes' wording; clients match on its reason only.
const stale = "the object has been modified; please apply your changes to the latest version and try again"

func invalid(k api.Kind, name string, problems []admission.Problem) error {
	return api.Invalid(k, name, problems)
}

func problem(code, path, format string, args ...any) []admission.Problem {
	return []admission.Problem{{Code: code, Path: path, Message: fmt.Sprintf(format, args...)}}
}

func contextError(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return apierrors.NewTimeoutError("the request timed out", 0)
	}
	return apierrors.NewTimeoutError("the request was cancelled: "+err.Error(), 0)
}

// proposeError maps what consensus said. Whether the write happened is not
// known then.
func proposeError(ctx context.Context, err error) error {
	if errors.Is(err, store.ErrNotLeader) { // nothing was written, so clients may repeat the request
		e := apierrors.NewServiceUnavailable("the leader is changing; please try again")
		e.ErrStatus.Details = &metav1.StatusDetails{RetryAfterSeconds: 1}
		return e
	}
	if errors.Is(err, store.ErrNoSpace) { // nothing was written either, and repeating does not help
		return NewNoSpaceError(err)
	}
	if ctx.Err() != nil {
		return contextError(ctx.Err())
	}
	return apierrors.NewServiceUnavailable(fmt.Sprintf("commit: %v", err))
}

// NewNoSpaceError returns err as a 507.
func NewNoSpaceError(err error) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: http.StatusInsufficientStorage, Message: err.Error()}}
}

// treeName is keyName for a tree.
func treeName(tree map[string]any) string {
	m := metadata(tree)
	if name, _ := m["name"].(string); name != "" {
		return name
	}
	prefix, _ := m["generateName"].(string)
	return prefix
}

// keyName is what errors call the object when its name is not made yet.
func keyName(o object.Object) string {
	if o.Name() != "" {
		return o.Name()
	}
	return o.Meta().GenerateName
}
