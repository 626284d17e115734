package transact

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/lang/diag"
)

// Cause is one reason why the server refused a transaction.
type Cause struct {
	// Operation is the index, or -1 if the cause names none.
	Operation           int
	Path, Code, Message string
}

var operationField = regexp.MustCompile(`^operations\[(\d+)\](.*)$`)

// unknownField is how strict decoding names a field, in a text about the object.
var unknownField = regexp.MustCompile(`unknown field "([^"]+)"(?: \((did you mean "[^"]+")\?\))?`)

var noNamespace = regexp.MustCompile(`^namespaces "([^"]*)" not found$`)

// ListCauses reads the causes in a refusal's Status.
func ListCauses(err error) []Cause {
	var status apierrors.APIStatus
	if !errors.As(err, &status) || status.Status().Details == nil {
		return nil
	}
	var out []Cause
	for _, c := range status.Status().Details.Causes {
		one := Cause{Operation: -1, Code: string(c.Type), Message: c.Message}
		if m := operationField.FindStringSubmatch(c.Field); m != nil {
			if i, err := strconv.Atoi(m[1]); err == nil {
				one.Operation, one.Path = i, m[2]
			}
		}
		out = append(out, one.fields()...)
	}
	return out
}

// fields are the causes that a text about the whole object holds: one for each
// field that it says is unknown.
func (c Cause) fields() []Cause {
	unknown := unknownField.FindAllStringSubmatch(c.Message, -1)
	if c.Path != "" || len(unknown) == 0 {
		return []Cause{c}
	}
	var out []Cause
	for _, f := range unknown {
		out = append(out, Cause{Operation: c.Operation, Path: "." + f[1], Code: api.CodeUnknownField, Message: "unknown field; " + f[2]})
	}
	return out
}

// Explain turns what the server said about operations into diagnostics at the
// places where the refused fields were written. Errors that are about no operation stay.
func (t *Transaction) Explain(err error) error {
	if len(ListCauses(err)) == 0 && apierrors.IsRequestEntityTooLargeError(err) {
		return diag.List{{Code: "SIZE", Message: fmt.Sprintf("the release and its history do not fit in one transaction: %v", err), Hint: "split it into several releases"}}
	}
	var list diag.List
	for _, c := range ListCauses(err) {
		if c.Operation < 0 || c.Operation >= len(t.Writes) {
			return fmt.Errorf("transaction refused: %w", err)
		}
		if t.IsHistory(c.Operation) && len(list) > 0 {
			break // usually the same cause again, such as a missing namespace
		}
		list = append(list, c.Describe(t.Writes[c.Operation]))
	}
	if len(list) == 0 {
		return fmt.Errorf("transaction refused: %w", err)
	}
	if HasWebhookFailure(err) {
		return WebhookError{diag.From(list.Err())}
	}
	return list.Err()
}

// Describe returns the cause at the place where the refused field was written.
func (c Cause) Describe(w plan.Write) diag.Diagnostic {
	if f, ok := webhook.ParseFailure(c.Message); ok {
		return DescribeWebhookFailure(w, f)
	}

	d := diag.Diagnostic{Code: c.Code, Pos: w.Origin.Pos, Object: w.Key.String(), Path: c.Path, Message: c.Message}
	if c.Path != "" && !w.Object.IsZero() {
		d.Pos = w.Origin.Field(diff.Keyed(w.Kind, w.Object.Tree(), c.Path))
	}
	if message, hint, ok := strings.Cut(c.Message, "; "); ok && strings.Count(message, "(") == strings.Count(message, ")") {
		d.Message, d.Hint = message, hint
	}
	if m := noNamespace.FindStringSubmatch(c.Message); m != nil {
		d.Message = fmt.Sprintf("namespace %s does not exist", m[1])
		d.Hint = fmt.Sprintf("add a Namespace named %s to the documents, or install the release there with -n %[1]s", m[1])
	}
	return d
}

// IsMoved reports whether a dry run failed because an object changed after it was read.
// A refusal with other causes may have that one too.
func IsMoved(err error) bool {
	isConflict := func(c Cause) bool { return c.Code == string(metav1.StatusReasonConflict) }
	return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || slices.ContainsFunc(ListCauses(err), isConflict)
}

// WebhookError reports objects that cannot be written because a webhook does not answer.
// It is also an internal error of the server, so that a caller may try again later.
type WebhookError struct {
	List diag.List
}

func (e WebhookError) Error() string { return e.List.Error() }

func (e WebhookError) Unwrap() error { return e.List }

// Status implements the interface by which API errors are classified.
func (e WebhookError) Status() metav1.Status {
	return metav1.Status{Status: metav1.StatusFailure, Reason: metav1.StatusReasonInternalError, Message: e.Error()}
}

// HasWebhookFailure reports whether a transaction was refused because a webhook did not answer.
func HasWebhookFailure(err error) bool {
	return slices.ContainsFunc(ListCauses(err), func(c Cause) bool {
		_, ok := webhook.ParseFailure(c.Message)
		return ok
	})
}

// DescribeWebhookFailure returns the diagnostic for a write that a webhook did not answer for.
func DescribeWebhookFailure(w plan.Write, f webhook.Failure) diag.Diagnostic {
	d := diag.Diagnostic{
		Code: "WEBHOOK", Pos: w.Origin.Pos, Object: w.Key.String(),
		Message: fmt.Sprintf("webhook %s does not answer (%s)", f.Name, f.Cause),
		Hint:    "repair the webhook, or set its failurePolicy to Ignore, and apply again",
	}
	if f.Service.Name != "" {
		d.Hint = fmt.Sprintf("repair the pods of %s or wait until they are ready, or set the webhook's failurePolicy to Ignore; then apply again", f.Service)
	}
	return d
}
