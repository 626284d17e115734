package kube

import (
	"regexp"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/builtin"
	"github.com/writ-dev/writ/cluster/object"
)

// refusal is what became of a transaction, in the words of one.
func (w *work) refusal(errs []error) error {
	refused := false
	for i, err := range errs {
		if err == nil {
			continue
		}
		if temporary(err) && !isWebhookFailure(err) {
			return err // that is not about the object
		}
		refused = true
		errs[i] = plain(w.ops[i].Object, err)
	}
	if !refused {
		return nil
	}
	return api.TransactionError(w.ops, errs)
}

// immutable is what Kubernetes says of fields that cannot be changed.
var immutable = regexp.MustCompile(`cannot be changed|is immutable|may not change once set|may not be changed|cannot change roleRef|pod updates may not change fields|updates to \w+ are forbidden|updates to \w+ spec for fields other than`)

// value is how Kubernetes repeats what was written: for a Secret that is secret.
var value = regexp.MustCompile(`(?s)Invalid value: .*?: `)

// plain puts the reasons of a refusal in the form that Writ's own server gives
// them: with the codes of package api, and the field for each.
func plain(o object.Object, err error) error {
	status, ok := err.(apierrors.APIStatus)
	if !ok {
		return err
	}
	s := status.Status()
	if s.Details == nil {
		return err
	}
	details := *s.Details
	details.Causes = slices.Clone(details.Causes)
	for i, c := range details.Causes {
		switch {
		case immutable.MatchString(c.Message):
			c.Type = metav1.CauseType(api.CodeImmutable)
			if _, known := builtin.Namespaced(o.Group(), o.Kind()); known { // a CRD's message is kept
				c.Message = "cannot be changed"
			}
		case string(c.Type) == api.CodeImmutable:
			c.Type = metav1.CauseType(api.CodeInvalid) // forbidden for another reason
		}
		if c.Field == "<nil>" {
			c.Field = ""
		}
		if api.Secret.Is(o) {
			c.Message = value.ReplaceAllString(c.Message, "")
		}
		details.Causes[i] = c
	}
	s.Details = &details
	if api.Secret.Is(o) {
		s.Message = value.ReplaceAllString(s.Message, "")
	}
	return &apierrors.StatusError{ErrStatus: s}
}
