package api

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/internal/phrase"
)

// Invalid returns a StatusError with code 422 and reason Invalid for the named object
// of kind k. Each problem becomes one of its causes.
func Invalid(k Kind, name string, problems []Problem) error {
	causes := make([]metav1.StatusCause, 0, len(problems))
	lines := make([]string, 0, len(problems))
	for _, p := range problems {
		field := strings.TrimPrefix(p.Path, ".")
		msg := p.Message
		if p.Hint != "" {
			msg += "; " + p.Hint
		}
		causes = append(causes, metav1.StatusCause{Type: metav1.CauseType(p.Code), Field: field, Message: msg})
		lines = append(lines, strings.TrimPrefix(p.String(), "."))
	}
	text := strings.Join(lines, ", ")
	if len(lines) > 1 {
		text = "[" + text + "]"
	}
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"},
		Status:   metav1.StatusFailure,
		Code:     http.StatusUnprocessableEntity,
		Reason:   metav1.StatusReasonInvalid,
		Message:  fmt.Sprintf("%s %q is invalid: %s", schema.GroupKind{Group: k.Group, Kind: k.Kind}, name, text),
		Details:  &metav1.StatusDetails{Group: k.Group, Kind: k.Kind, Name: name, Causes: causes},
	}}
}

// TransactionError combines the errors of a transaction's operations into one
// StatusError. errs[i] is the error of ops[i], or nil. The result has the reason and
// code of the first error, and causes for every error, whose fields start with
// "operations[i]".
func TransactionError(ops []Operation, errs []error) error {
	s := metav1.Status{APIVersion: "v1", Kind: "Status", Status: metav1.StatusFailure, Details: &metav1.StatusDetails{Group: Group, Kind: "Transaction"}}
	var lines []string
	for i, err := range errs {
		if err == nil {
			continue
		}
		one := statusOf(err)
		if s.Reason == "" {
			s.Reason, s.Code = one.Reason, one.Code
		}
		at := fmt.Sprintf("operations[%d]", i)
		if i < len(ops) && !ops[i].Object.IsZero() {
			lines = append(lines, fmt.Sprintf("%s (%s %s): %s", at, ops[i].Action, ops[i].Object.Key(), one.Message))
		} else {
			lines = append(lines, at+": "+one.Message)
		}
		s.Details.Causes = append(s.Details.Causes, causesAt(at, one)...)
	}
	const most = 20
	s.Message = "transaction refused: " + strings.Join(phrase.KeepFirst(lines, most), "; ")
	return &apierrors.StatusError{ErrStatus: s}
}

func causesAt(at string, s metav1.Status) []metav1.StatusCause {
	if s.Reason != metav1.StatusReasonInvalid || s.Details == nil || len(s.Details.Causes) == 0 {
		return []metav1.StatusCause{{Type: metav1.CauseType(s.Reason), Field: at, Message: s.Message}}
	}
	out := make([]metav1.StatusCause, 0, len(s.Details.Causes))
	for _, c := range s.Details.Causes {
		field := at
		if c.Field != "" {
			field += "." + c.Field
		}
		out = append(out, metav1.StatusCause{Type: c.Type, Field: field, Message: c.Message})
	}
	return out
}

func statusOf(err error) metav1.Status {
	var s apierrors.APIStatus
	if errors.As(err, &s) {
		return s.Status()
	}
	return apierrors.NewInternalError(err).ErrStatus
}
