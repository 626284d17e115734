package protection

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
)

const keyRewrite = nginx + "rewrite-target"

// checkPaths rejects the paths that would expose more than their author intends, because
// Writ's cluster matches them as plain text and does not rewrite them.
func (r *reader) checkPaths(rules Rules) {
	isProtected := rules.LimitsSources() || rules.BasicAuth != nil
	for i, rule := range r.in.Spec.Rules {
		if rule.HTTP == nil {
			continue
		}

		for j, path := range rule.HTTP.Paths {
			message, hint := r.explainExposure(path, isProtected)
			if message == "" {
				continue
			}

			at := fmt.Sprintf(".spec.rules[%d].http.paths[%d].path", i, j)
			r.problems = append(r.problems, api.Problem{Code: api.CodeUnsupported, Path: at, Message: "not supported by Writ: " + message, Hint: hint})
		}
	}
}

// explainExposure returns an empty message if a path is safe.
func (r *reader) explainExposure(path networkingv1.HTTPIngressPath, isProtected bool) (message, hint string) {
	const ignoreHint = "remove that annotation, or list it in the annotation " + AnnotationIgnore

	if isPattern(path) {
		if !isProtected {
			return "", "" // it matches no real request, so it exposes nothing
		}
		return fmt.Sprintf("%q is a pattern, but would be matched as plain text, so the paths that it stands for would not be protected", path.Path),
			"list each path with pathType: Prefix, or protect /"
	}

	plain := strings.TrimRight(path.Path, "/")
	coversAll := plain == "" && !hasType(path, networkingv1.PathTypeExact)
	if isProtected && !coversAll {
		if key := r.findPatternAnnotation(); key != "" {
			return fmt.Sprintf("%s makes %q a pattern, but only the plain path would be protected", key, path.Path), ignoreHint
		}
	}

	if root := r.findRewriteRoot(); root != "" && !strings.HasPrefix(plain+"/", root+"/") {
		return fmt.Sprintf("%s exposes only %s of the backend, but would be ignored, so %q would be exposed", keyRewrite, root, path.Path), ignoreHint
	}
	return "", ""
}

// isPattern reports whether a path has the syntax of a regular expression or a wildcard.
func isPattern(path networkingv1.HTTPIngressPath) bool {
	if strings.ContainsAny(path.Path, `*?|()[]{}^\`) {
		return true
	}

	isLiteral := hasType(path, networkingv1.PathTypeExact) || hasType(path, networkingv1.PathTypePrefix)
	return !isLiteral && strings.ContainsAny(path.Path, "$+")
}

func hasType(path networkingv1.HTTPIngressPath, pathType networkingv1.PathType) bool {
	return path.PathType != nil && *path.PathType == pathType
}

// findPatternAnnotation returns an annotation with which another controller reads every path as
// a regular expression, or "". With ingress-nginx, /admin then also covers /Admin and /administrator.
func (r *reader) findPatternAnnotation() string {
	for _, key := range slices.Sorted(maps.Keys(r.in.Annotations)) {
		value := r.in.Annotations[key]
		enablesPatterns := key == keyRewrite || strings.Contains(key, "regex") || strings.EqualFold(value, "regex")
		if enablesPatterns && IsForeignAnnotation(key) && !isOff(value) && !isIgnored(r.in, key) {
			return key
		}
	}
	return ""
}

// findRewriteRoot returns the backend's path to which a rewrite confines requests, or "".
func (r *reader) findRewriteRoot() string {
	target := r.in.Annotations[keyRewrite]
	if !strings.HasPrefix(target, "/") || isIgnored(r.in, keyRewrite) {
		return ""
	}

	fixed, _, _ := strings.Cut(target, "$")
	return strings.TrimRight(fixed, "/")
}
