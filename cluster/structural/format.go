package structural

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/kube-openapi/pkg/validation/strfmt"
)

// validateFormat returns why value does not have the schema's format, or "".
// Unknown formats are ignored, as in Kubernetes.
func (s *Schema) validateFormat(value string) string {
	if !s.custom {
		if check := builtinFormats[s.Format]; check != nil {
			return check(value)
		}
	}
	// The default registry holds exactly the formats that Kubernetes validates in custom resources.
	if s.Format == "" || !strfmt.Default.ContainsName(s.Format) || strfmt.Default.Validates(s.Format, value) {
		return ""
	}
	if s.Format == "byte" {
		return "must be base64" // the value may be a secret
	}
	return fmt.Sprintf("%s is not a valid %s", literal(value), s.Format)
}

// builtinFormats apply to built-in kinds only, which Kubernetes validates in Go.
var builtinFormats = map[string]func(string) string{
	"byte": func(s string) string {
		if _, err := base64.StdEncoding.DecodeString(s); err != nil {
			return "must be base64"
		}
		return ""
	},
	FormatGoDuration: validateGoDuration,
	"date-time":      timeFormat(time.RFC3339, "a time such as 2026-01-31T12:00:00Z"),
	"micro-time":     timeFormat(metav1.RFC3339Micro, "a time such as 2026-01-31T12:00:00.000000Z"),

	"k8s-short-name":                    complaints(validation.IsDNS1123Label),
	"k8s-long-name":                     complaints(validation.IsDNS1123Subdomain),
	"k8s-long-name-caseless":            complaints(func(s string) []string { return validation.IsDNS1123Subdomain(strings.ToLower(s)) }),
	"k8s-label-key":                     complaints(content.IsLabelKey),
	"k8s-label-value":                   complaints(content.IsLabelValue),
	"k8s-uuid":                          matching(`^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$`, "a UUID in lower case"),
	"k8s-path-segment-name":             complaints(pathSegment),
	"k8s-prefixed-label-key":            complaints(prefixedKey),
	"k8s-resource-pool-name":            complaints(poolName),
	"k8s-extended-resource-name":        complaints(prefixedKey),
	"k8s-resource-fully-qualified-name": complaints(prefixedKey),
}

func unless(ok bool, s, want string) string {
	if ok {
		return ""
	}
	return fmt.Sprintf("%s is not %s", literal(s), want)
}

func timeFormat(layout, want string) func(string) string {
	return func(s string) string {
		_, err := time.Parse(layout, s)
		return unless(err == nil, s, want)
	}
}

func matching(pattern, want string) func(string) string {
	re := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
	return func(s string) string { return unless(re().MatchString(s), s, want) }
}

// complaints makes a format of one of Kubernetes' validators.
func complaints(check func(string) []string) func(string) string {
	return func(s string) string {
		if bad := check(s); len(bad) > 0 {
			return fmt.Sprintf("%s: %s", literal(s), bad[0])
		}
		return ""
	}
}

func pathSegment(s string) []string {
	if s == "." || s == ".." || strings.ContainsAny(s, "/%") {
		return []string{`must not be "." or "..", nor contain "/" or "%"`}
	}
	return nil
}

func prefixedKey(s string) []string {
	if !strings.Contains(s, "/") {
		return []string{"must have a prefix, such as example.com/name"}
	}
	return content.IsLabelKey(s)
}

func poolName(s string) []string {
	for part := range strings.SplitSeq(s, "/") {
		if bad := validation.IsDNS1123Subdomain(part); bad != nil {
			return bad
		}
	}
	return nil
}
