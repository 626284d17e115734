package apply

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/lang/diag"
)

// webhookError reports objects that cannot be written because a webhook does not answer.
// It is also an internal error of the server, so that a caller may try again later.
type webhookError struct {
	list diag.List
}

func (e *webhookError) Error() string { return e.list.Error() }

func (e *webhookError) Unwrap() error { return e.list }

// Status implements the interface by which API errors are classified.
func (e *webhookError) Status() metav1.Status {
	return metav1.Status{Status: metav1.StatusFailure, Reason: metav1.StatusReasonInternalError, Message: e.Error()}
}

// hasWebhookFailure reports whether a transaction was refused because a webhook did not answer.
func hasWebhookFailure(err error) bool {
	return slices.ContainsFunc(causesOf(err), func(c cause) bool {
		_, ok := webhook.ParseFailure(c.message)
		return ok
	})
}

// describeWebhookFailure returns the diagnostic for an item that a webhook did not answer for.
func describeWebhookFailure(it *item, f webhook.Failure) diag.Diagnostic {
	d := diag.Diagnostic{
		Code: "WEBHOOK", Pos: it.Pos, Object: it.Key.String(),
		Message: fmt.Sprintf("webhook %s does not answer (%s)", f.Name, f.Cause),
		Hint:    "repair the webhook, or set its failurePolicy to Ignore, and apply again",
	}
	if f.Service.Name != "" {
		d.Hint = fmt.Sprintf("repair the pods of %s or wait until they are ready, or set the webhook's failurePolicy to Ignore; then apply again", f.Service)
	}
	return d
}

// describeMissingRepair is describeWebhookFailure for a webhook of the release that the plan leaves as it is.
func describeMissingRepair(it *item) diag.Diagnostic {
	d := describeWebhookFailure(it, it.webhookFailure)
	d.Message += ", and the plan does not repair it"
	return d
}

// describeSelfCheck is describeWebhookFailure for an object that the webhook itself runs on.
func describeSelfCheck(it *item) diag.Diagnostic {
	d := describeWebhookFailure(it, it.webhookFailure)
	d.Message += ", and it needs this change itself"
	d.Hint = "exempt the webhook's own objects with its objectSelector or namespaceSelector, or set its failurePolicy to Ignore; the same apply can do that"
	return d
}
