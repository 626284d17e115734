// Package annotation parses the annotations by which a document says how it is
// applied: hooks, waves, canaries and ignored fields. Checks and plans share it.
package annotation

import (
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Validate returns the annotations of a document that a plan rejects. An invalid
// setting of a hook other than a Job or Pod is a warning, since a plan may skip that.
func Validate(doc object.Object) (problems, warnings []api.Problem) {
	const at = ".metadata.annotations"
	if len(doc.Meta().Annotations) == 0 {
		return nil, nil
	}
	for _, path := range ListIgnoredPaths(doc) {
		if _, err := ParseFieldPath(path); err != nil {
			problems = append(problems, api.Problem{Code: "IGNORE", Path: api.FieldPath(at, api.AnnotationIgnoreFields), Message: err.Error(), Hint: FieldPathHint})
		}
	}
	if _, err := ParseCanary(doc); err != nil {
		problems = append(problems, api.Problem{Code: "CANARY", Path: api.FieldPath(at, api.AnnotationCanary), Message: err.Error()})
	}
	problems = append(problems, ValidateWait(doc)...)
	if mode, ok := doc.Meta().Annotations[api.AnnotationConfigUpdate]; ok && (mode != api.ConfigUpdateLive || !api.ConfigMap.Is(doc)) {
		problems = append(problems, api.Problem{Code: api.CodeInvalid, Path: api.FieldPath(at, api.AnnotationConfigUpdate), Message: `it must be "live", and on a ConfigMap`})
	}
	switch hook, err := ParseHook(doc); {
	case err == nil:
		if hook.ignoredPolicy != "" {
			warnings = append(warnings, api.Problem{Code: "HOOK", Path: at, Message: hook.ignoredPolicy})
		}
		if _, err := ParseWave(doc); err != nil && hook.Written == "" {
			problems = append(problems, api.Problem{Code: "HOOK", Path: api.FieldPath(at, Wave), Message: err.Error()})
		}
	case api.Job.Is(doc) || api.Pod.Is(doc):
		problems = append(problems, api.Problem{Code: "HOOK", Path: at, Message: err.Error()})
	default:
		warnings = append(warnings, api.Problem{Code: "HOOK", Path: at, Message: err.Error()})
	}
	return problems, warnings
}
