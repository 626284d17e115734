package protection

import (
	"fmt"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// listPatterns rejects the paths that are patterns, because Writ's cluster matches plain text.
func listPatterns(in *networkingv1.Ingress) (problems []api.Problem) {
	for i, rule := range in.Spec.Rules {
		if rule.HTTP == nil {
			continue
		}

		for j, path := range rule.HTTP.Paths {
			if isPattern(path) {
				problems = append(problems, api.Problem{
					Code:    api.CodeUnsupported,
					Path:    fmt.Sprintf(".spec.rules[%d].http.paths[%d].path", i, j),
					Message: fmt.Sprintf("not supported by Writ: %q is a pattern, but would be matched as plain text", path.Path),
					Hint:    "list each path with pathType: Prefix",
				})
			}
		}
	}
	return problems
}

// isPattern reports whether a path has the syntax of a regular expression or a wildcard.
func isPattern(path networkingv1.HTTPIngressPath) bool {
	if strings.ContainsAny(path.Path, `*?|()[]{}^\`) {
		return true
	}

	isLiteral := path.PathType != nil && *path.PathType != networkingv1.PathTypeImplementationSpecific
	return !isLiteral && strings.ContainsAny(path.Path, "$+")
}
