package apply

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/lang/diag"
)

// cause is one reason why the server refused a transaction.
type cause struct {
	// operation is the index, or -1 when the cause names none.
	operation     int
	path          string
	code, message string
}

var operationField = regexp.MustCompile(`^operations\[(\d+)\](.*)$`)

// unknownField is how strict decoding names a field, in a text about the object.
var unknownField = regexp.MustCompile(`unknown field "([^"]+)"(?: \((did you mean "[^"]+")\?\))?`)

var noNamespace = regexp.MustCompile(`^namespaces "([^"]*)" not found$`)

// causesOf reads the causes in a refusal's Status.
func causesOf(err error) []cause {
	var status apierrors.APIStatus
	if !errors.As(err, &status) || status.Status().Details == nil {
		return nil
	}
	var out []cause
	for _, c := range status.Status().Details.Causes {
		one := cause{operation: -1, code: string(c.Type), message: c.Message}
		if m := operationField.FindStringSubmatch(c.Field); m != nil {
			if i, err := strconv.Atoi(m[1]); err == nil {
				one.operation, one.path = i, m[2]
			}
		}
		out = append(out, one.fields()...)
	}
	return out
}

// fields are the causes that a text about the whole object holds: one for each
// field that it says is unknown.
func (c cause) fields() []cause {
	unknown := unknownField.FindAllStringSubmatch(c.message, -1)
	if c.path != "" || len(unknown) == 0 {
		return []cause{c}
	}
	var out []cause
	for _, f := range unknown {
		out = append(out, cause{operation: c.operation, path: "." + f[1], code: api.CodeUnknownField, message: "unknown field; " + f[2]})
	}
	return out
}

// refusal turns what the server said about operations into diagnostics at the
// places where the refused fields were written. items has, for every
// operation, what it belongs to. Errors that are about no operation stay.
func refusal(err error, items []*item) error {
	if len(causesOf(err)) == 0 && apierrors.IsRequestEntityTooLargeError(err) {
		return diag.List{{Code: "SIZE", Message: fmt.Sprintf("the release and its history do not fit in one transaction: %v", err), Hint: "split it into several releases"}}
	}
	var list diag.List
	for _, c := range causesOf(err) {
		if c.operation < 0 || c.operation >= len(items) {
			return fmt.Errorf("transaction refused: %w", err)
		}
		if items[c.operation].isRecord && len(list) > 0 {
			break // usually the same cause again, such as a missing namespace
		}
		list = append(list, c.diagnostic(items[c.operation]))
	}
	if len(list) == 0 {
		return fmt.Errorf("transaction refused: %w", err)
	}
	if hasWebhookFailure(err) {
		return &webhookError{diag.From(list.Err())}
	}
	return list.Err()
}

func (c cause) diagnostic(it *item) diag.Diagnostic {
	if f, ok := webhook.ParseFailure(c.message); ok {
		return describeWebhookFailure(it, f)
	}

	d := diag.Diagnostic{Code: c.code, Pos: it.Pos, Object: it.Key.String(), Path: c.path, Message: c.message}
	if c.path != "" && !it.Object.IsZero() {
		d.Pos = it.origin.Field(diff.Keyed(it.kind, it.Object.Tree(), c.path))
	}
	if message, hint, ok := strings.Cut(c.message, "; "); ok && strings.Count(message, "(") == strings.Count(message, ")") {
		d.Message, d.Hint = message, hint
	}
	if m := noNamespace.FindStringSubmatch(c.message); m != nil {
		d.Message = fmt.Sprintf("namespace %s does not exist", m[1])
		d.Hint = fmt.Sprintf("add a Namespace named %s to the documents, or install the release there with -n %[1]s", m[1])
	}
	return d
}
