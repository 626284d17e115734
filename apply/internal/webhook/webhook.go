// Package webhook recognizes Kubernetes' admission webhooks, and the errors by which an
// API server says that one did not answer. It reads no cluster.
package webhook

import (
	"regexp"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Failure is a call of a webhook that got no valid answer. A denial is not a Failure.
type Failure struct {
	// Name is the webhook's name in its configuration.
	Name string
	// Service is zero if the webhook has a URL, or if the server does not name the address.
	Service object.Key
	// Cause is the server's explanation.
	Cause string
}

var (
	failedCall  = regexp.MustCompile(`(?s)^Internal error occurred: failed calling webhook "([^"]+)": (?:failed to call webhook: )?(.*)`)
	servicePost = regexp.MustCompile(`(?s)^Post "https://([^./"]+)\.([^./"]+)\.svc:\d+[^"]*": (.*)`)
)

// ParseFailure reads the message of an API error. The server has no code for a failed call.
func ParseFailure(message string) (_ Failure, ok bool) {
	call := failedCall.FindStringSubmatch(message)
	if call == nil {
		return Failure{}, false
	}

	if post := servicePost.FindStringSubmatch(call[2]); post != nil {
		return Failure{Name: call[1], Service: api.Service.Key(post[2], post[1]), Cause: post[3]}, true
	}
	return Failure{Name: call[1], Cause: call[2]}, true
}

// IsConfiguration reports whether k names a validating or a mutating webhook configuration.
func IsConfiguration(k object.Key) bool {
	isKind := k.Kind == "ValidatingWebhookConfiguration" || k.Kind == "MutatingWebhookConfiguration"
	return isKind && k.Group == "admissionregistration.k8s.io"
}

// ListServices returns the Service of each webhook of o, by the webhook's name. It is
// empty unless o, which may be zero, is a webhook configuration.
func ListServices(o object.Object) map[string]object.Key {
	if o.IsZero() || !IsConfiguration(o.Key()) {
		return nil
	}

	services := map[string]object.Key{}
	entries, _ := o.Tree()["webhooks"].([]any)
	for _, entry := range entries {
		hook := reference.Node{Value: entry}
		service := hook.Get("clientConfig").Get("service")
		if name := service.Text("name"); name != "" {
			services[hook.Text("name")] = api.Service.Key(service.Text("namespace"), name)
		}
	}
	return services
}

// CallsService reports whether o, which may be zero, configures a webhook behind a Service.
func CallsService(o object.Object, service object.Key) bool {
	for _, called := range ListServices(o) {
		if called == service {
			return true
		}
	}
	return false
}
