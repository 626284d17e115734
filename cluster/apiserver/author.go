package apiserver

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
)

// dryRunAsAuthor repeats a dry run as the user who wrote a ReleaseRevision. The
// caller's own dry run must have succeeded, so the answer tells them nothing new.
func (s *Server) dryRunAsAuthor(ctx context.Context, c *call, of api.RevisionReference, operations []api.Operation) error {
	key := api.RevisionKind.Key(of.Namespace, of.Name)
	if err := s.authorizeObject(c, "list", api.RevisionKind, "", key); err != nil {
		return err
	}
	revision, err := s.client(c).Get(ctx, key)
	if err != nil {
		return err
	}
	if revision.Meta().UID != of.UID {
		return apierrors.NewConflict(api.RevisionKind.GVR().GroupResource(), of.Name, errors.New("it was recreated"))
	}
	text := revision.Meta().Annotations[api.AnnotationAuthor]
	if text == "" {
		return nil
	}
	var author api.SourceUser
	if err := json.Unmarshal([]byte(text), &author); err != nil {
		return apierrors.NewInternalError(err)
	}
	if author.Username == c.user.Name && slices.Equal(author.Groups, c.user.Groups) {
		return nil
	}
	as := &call{user: auth.User{Name: author.Username, Groups: author.Groups}, info: c.info, manager: c.manager}
	if err := s.authorizeOperations(as, operations); err != nil {
		return err
	}
	for i, o := range operations {
		if o.Action == api.ActionDelete || !api.SourceKind.Is(o.Object) {
			continue
		}
		if source, err := api.Decode[api.Source](o.Object); err != nil || source.Spec.ServiceAccountName == "" {
			errs := make([]error, len(operations))
			errs[i] = apierrors.NewForbidden(api.SourceKind.GVR().GroupResource(), o.Object.Name(), errors.New("it names no ServiceAccount, and would sync with your rights"))
			return api.TransactionError(operations, errs)
		}
	}
	_, _, err = s.client(as).TransactWith(ctx, api.Transaction{Operations: operations, DryRun: true})
	return err
}
