package protection

import (
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestPatterns(t *testing.T) {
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
		{password, "/(admin|metrics)", specific, "is a pattern"},
		{password, "/admin/*", prefix, "is a pattern"},
		{password, "/admin$", specific, "is a pattern"},
		{"", "/*", specific, "is a pattern"},
		{"use-regex=true " + AnnotationIgnore + "=" + nginx + "use-regex", "/a|b", specific, "is a pattern"},

		{password, "/admin/index.html", specific, ""},
		{password, "/odata/$metadata", exact, ""},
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
