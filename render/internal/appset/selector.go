package appset

import (
	"fmt"

	"github.com/writ-dev/writ/lang"
)

// Unlike those of Kubernetes, Argo CD's selectors take any value, such as a URL.

func validateSelector(selector lang.Value) error {
	for _, e := range selector.Get("matchExpressions").Items {
		hasValues := len(e.Get("values").Items) > 0
		switch operator := e.Get("operator").Text; operator {
		case "In", "NotIn":
			if !hasValues {
				return newError(e, "the operator "+operator+" needs values", "list at least one")
			}
		case "Exists", "DoesNotExist":
			if hasValues {
				return newError(e, "the operator "+operator+" takes no values", "remove them")
			}
		default:
			return newError(e, fmt.Sprintf("the operator %q is unknown", operator), "use In, NotIn, Exists or DoesNotExist")
		}
	}
	return nil
}

// matchesSelector takes a valid selector.
func matchesSelector(selector lang.Value, labels map[string]string) bool {
	for _, f := range selector.Get("matchLabels").Fields {
		if value, ok := labels[f.Name]; !ok || value != f.Value.Text {
			return false
		}
	}

	for _, e := range selector.Get("matchExpressions").Items {
		value, isFound := labels[e.Get("key").Text]
		if values := e.Get("values"); len(values.Items) > 0 {
			isFound = isFound && hasText(values, value)
		}

		operator := e.Get("operator").Text
		isWanted := operator == "In" || operator == "Exists"
		if isFound != isWanted {
			return false
		}
	}
	return true
}
