package protection

import (
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestPathsThatCoverSomethingElse(t *testing.T) {
	const (
		password = "auth-type=basic auth-secret=users "
		specific = networkingv1.PathTypeImplementationSpecific
		prefix   = networkingv1.PathTypePrefix
		exact    = networkingv1.PathTypeExact
	)

	for _, c := range []struct {
		annotations, path string
		pathType          networkingv1.PathType
		// want is a part of the problem, or empty if the path is accepted.
		want string
	}{
		{password + "use-regex=true", "/(admin|metrics)", specific, "is a pattern"},
		{password, "/admin/*", prefix, "is a pattern"},
		{password, "/admin$", specific, "is a pattern"},
		{"denylist-source-range=192.0.2.1", "/v[12]", specific, "is a pattern"},
		{password + "use-regex=true " + AnnotationIgnore + "=" + nginx + "use-regex", "/a|b", specific, "is a pattern"},
		{password + "use-regex=true", "/admin", prefix, "use-regex makes"},
		{password + "use-regex=true", "/", exact, "use-regex makes"},
		{password + "nginx.org/path-regex=case_insensitive", "/admin", prefix, "path-regex makes"},
		{"allowlist-source-range=192.0.2.1 rewrite-target=/", "/admin", prefix, "rewrite-target makes"},
		{"rewrite-target=/public/$1", "/", prefix, "only /public"},
		{"rewrite-target=/public", "/publications", prefix, "only /public"},

		{password, "/admin/index.html", specific, ""},
		{password, "/odata/$metadata", exact, ""},
		{password + "use-regex=true", "/", prefix, ""},
		{password + "use-regex=false", "/admin", prefix, ""},
		{password + "use-regex=true " + AnnotationIgnore + "=" + nginx + "use-regex", "/admin", prefix, ""},
		{"use-regex=true rewrite-target=/v1/$2", "/api(/|$)(.*)", specific, ""},
		{"rewrite-target=/", "/shop", prefix, ""},
		{"rewrite-target=/public/", "/public/images", prefix, ""},
		{"rewrite-target=https://example.com/new", "/old", prefix, ""},
		{"rewrite-target=/public " + AnnotationIgnore + "=" + nginx + "rewrite-target", "/", prefix, ""},
	} {
		in := buildIngress(c.annotations)
		paths := []networkingv1.HTTPIngressPath{{Path: c.path, PathType: &c.pathType}}
		in.Spec.Rules = []networkingv1.IngressRule{{}, {}}
		in.Spec.Rules[1].HTTP = &networkingv1.HTTPIngressRuleValue{Paths: paths}

		_, problems := Read(in)
		if c.want == "" {
			if len(problems) > 0 {
				t.Errorf("%s %s: got %v", c.annotations, c.path, problems)
			}
			continue
		}
		if len(problems) != 1 || problems[0].Path != ".spec.rules[1].http.paths[0].path" || !strings.Contains(problems[0].Message, c.want) {
			t.Errorf("%s %s: got %v, want %q", c.annotations, c.path, problems, c.want)
		}
	}
}

// buildIngress takes annotations as "key=value key=value". A key without a domain is one of ingress-nginx.
func buildIngress(annotations string) *networkingv1.Ingress {
	in := &networkingv1.Ingress{Namespace: "team"}
	for text := range strings.FieldsSeq(annotations) {
		key, value, _ := strings.Cut(text, "=")
		if !strings.Contains(key, "/") {
			key = nginx + key
		}
		metav1.SetMetaDataAnnotation(&in.ObjectMeta, key, value)
	}
	return in
}
