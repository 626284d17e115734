package annotation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Limits of a canary.
const (
	maxCanarySteps, maxCanaryChecks = 10, 20
	maxCanaryDuration               = 24 * time.Hour
)

// ParseCanary returns the canary of a document, or nil if it has none.
func ParseCanary(doc object.Object) (*api.Canary, error) {
	annotations := doc.Meta().Annotations
	if _, ok := annotations[api.AnnotationCanaryState]; ok {
		return nil, fmt.Errorf("only Writ sets the annotation %s; remove it", api.AnnotationCanaryState)
	}
	text, ok := annotations[api.AnnotationCanary]
	if !ok {
		return nil, nil
	}
	if !api.Deployment.Is(doc) {
		return nil, errors.New("canary: only a Deployment can have one")
	}
	if strategy, _, _ := unstructured.NestedString(doc.Tree(), "spec", "strategy", "type"); strategy == "Recreate" {
		return nil, errors.New("canary: it runs two versions at once, which the strategy Recreate forbids")
	}
	c := new(api.Canary)
	if err := yaml.UnmarshalStrict([]byte(text), c); err != nil {
		_, cause, _ := strings.Cut(err.Error(), ": ")
		return nil, fmt.Errorf("canary: %s; the fields are pods, duration, timeout and checks: {NAME: {expr, min, max}}", strings.TrimPrefix(cause, "while decoding JSON: json: "))
	}
	return c, ValidateCanary(*c)
}

// ValidateCanary returns the first problem of a canary.
func ValidateCanary(c api.Canary) error {
	if len(c.Pods) > maxCanarySteps || len(c.Checks) > maxCanaryChecks {
		return fmt.Errorf("canary: it may have at most %d steps and %d checks", maxCanarySteps, maxCanaryChecks)
	}
	for i, n := range c.Pods {
		if n < 1 || i > 0 && n <= c.Pods[i-1] {
			return fmt.Errorf("canary.pods: %v must be positive and increasing, such as [1, 2]", c.Pods)
		}
	}
	switch duration, timeout := c.ParseDurations(); {
	case duration < time.Second || duration > maxCanaryDuration:
		return fmt.Errorf(`canary.duration: %q must be from "1s" to "24h"`, c.Duration)
	case timeout < time.Second || timeout > maxCanaryDuration:
		return fmt.Errorf(`canary.timeout: %q must be from "1s" to "24h"`, c.Timeout)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Checks)) {
		switch check := c.Checks[name]; {
		case name == "" || len(content.IsLabelValue(name)) > 0:
			return fmt.Errorf("canary.checks: the name %q must be up to 63 letters, digits, '-', '_' and '.'", name)
		case check.Min == nil && check.Max == nil:
			return fmt.Errorf("canary.checks.%s needs min or max", name)
		case check.Min != nil && check.Max != nil && *check.Min > *check.Max:
			return fmt.Errorf("canary.checks.%s: min is greater than max", name)
		default:
			if err := alerting.ValidateCheck(check.Expr); err != nil {
				return fmt.Errorf("canary.checks.%s.expr: %w", name, err)
			}
		}
	}
	return nil
}
