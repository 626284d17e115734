package annotation

import (
	"fmt"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// SkipsWait reports whether an apply does not wait for an object.
func SkipsWait(o object.Object) bool { return o.Meta().Annotations[api.AnnotationWait] == "false" }

// ParseSettle returns a workload's api.AnnotationSettle, or else fallback.
func ParseSettle(o object.Object, fallback time.Duration) (time.Duration, error) {
	text, isSet := o.Meta().Annotations[api.AnnotationSettle]
	if !isSet {
		return fallback, nil
	}

	settle, err := time.ParseDuration(text)
	if err != nil || settle < 0 {
		return fallback, fmt.Errorf(`%q is not a duration such as "30s"`, text)
	}
	return settle, nil
}

// ValidateWait returns the problems of the annotations that say how a document is waited for.
func ValidateWait(doc object.Object) (problems []api.Problem) {
	report := func(name, message string) {
		problems = append(problems, api.Problem{Code: api.CodeInvalid, Path: api.FieldPath(".metadata.annotations", name), Message: message})
	}

	if text, isSet := doc.Meta().Annotations[api.AnnotationWait]; isSet && text != "true" && text != "false" {
		report(api.AnnotationWait, `it must be "true" or "false"`)
	}
	if _, err := ParseSettle(doc, 0); err != nil {
		report(api.AnnotationSettle, err.Error())
	}
	return problems
}
