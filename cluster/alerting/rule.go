// Package alerting compiles and evaluates alert rules. The server, 'writ check',
// 'writ test' and the Kubernetes target share it. It stores and sends nothing.
package alerting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/template"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Limits of rules.
const (
	MaxRules   = 50 // of one Monitor
	maxExpr    = 2048
	maxSummary = 512
	maxName    = 63
)

// The severities of alerts.
const (
	Critical = "critical"
	Warning  = "warning"
	Info     = "info"
)

// Rule is an alert rule that is ready to evaluate.
type Rule struct {
	Name, Expr, Summary string
	For                 time.Duration
	// Labels replace those of the expression's result.
	Labels map[string]string
}

// Compile limits a Monitor's rule to its subject. The rule must not be disabled.
func Compile(s Subject, name string, r api.AlertRule) (Rule, error) {
	if problems := Validate(name, r); len(problems) > 0 {
		return Rule{}, errors.New(problems[0].Message)
	}
	expr, err := s.Scope(r.Expr)
	if err != nil {
		return Rule{}, err
	}
	hold, _ := model.ParseDuration(cmp.Or(r.For, "0s"))
	labels := s.Labels()
	labels[LabelSeverity] = cmp.Or(r.Severity, Warning)
	return Rule{Name: name, Expr: expr, Summary: r.Summary, For: time.Duration(hold), Labels: labels}, nil
}

// ListWorkloadDefaults returns those of ListDefaults that a Monitor can replace or disable.
func ListWorkloadDefaults() []Rule {
	return slices.DeleteFunc(ListDefaults(), func(r Rule) bool { return !strings.Contains(r.Expr, LabelWorkloadKind) })
}

// ValidateMonitor returns the problems of a Monitor's alerts, except those that are as in old,
// which is zero for a new Monitor.
func ValidateMonitor(o, old object.Object) (problems []api.Problem) {
	m, err := api.Decode[api.Monitor](o)
	if err != nil {
		return nil // admission reports it
	}
	if n := len(m.Spec.Alerts); n > MaxRules {
		return []api.Problem{{Code: api.CodeInvalid, Path: ".spec.alerts", Message: fmt.Sprintf("has %d alerts, and the limit is %d", n, MaxRules)}}
	}

	var stored api.Monitor
	if !old.IsZero() {
		_ = old.Decode(&stored) // it was admitted
	}

	for _, name := range slices.Sorted(maps.Keys(m.Spec.Alerts)) {
		if was, ok := stored.Spec.Alerts[name]; ok && was == m.Spec.Alerts[name] {
			continue
		}
		for _, p := range Validate(name, m.Spec.Alerts[name]) {
			p.Path = api.FieldPath(".spec.alerts", name) + p.Path
			problems = append(problems, p)
		}
	}
	return problems
}

// Validate returns the problems of a rule. Their paths are relative to it, such as ".expr".
func Validate(name string, r api.AlertRule) (problems []api.Problem) {
	add := func(path, hint, format string, args ...any) {
		problems = append(problems, api.Problem{Code: api.CodeInvalid, Path: path, Message: fmt.Sprintf(format, args...), Hint: hint})
	}
	if len(name) > maxName || !model.LegacyValidation.IsValidLabelName(name) {
		add("", "use up to 63 letters, digits and underscores, such as HighErrorRate", "invalid alert name %q", name)
	}
	switch {
	case r.Expr == "" && r.Disabled:
	case r.Expr == "":
		add(".expr", `write a condition in PromQL, such as "up == 0"`, "alert %s has no expr", name)
	case len(r.Expr) > maxExpr:
		add(".expr", "split it into several alerts", "the expression has %d bytes, and the limit is %d", len(r.Expr), maxExpr)
	default:
		if err := validateExpr(r.Expr); err != nil {
			add(".expr", "", "invalid expression: %v", err)
		}
	}
	if _, err := model.ParseDuration(cmp.Or(r.For, "0s")); err != nil {
		add(".for", `use a duration such as "30s", "5m" or "1h30m"`, "invalid duration %q", r.For)
	}
	switch r.Severity {
	case "", Critical, Warning, Info:
	default:
		add(".severity", "use critical, warning or info", "invalid severity %q", r.Severity)
	}
	if len(r.Summary) > maxSummary || strings.ContainsFunc(r.Summary, unicode.IsControl) {
		add(".summary", "", "a summary must be one line of at most %d bytes", maxSummary)
	} else if _, err := expandSummary(r.Summary, nil, 0); err != nil {
		add(".summary", "use {{ $value }}, {{ $value | humanize }} or {{ $labels.NAME }}", "%v", err)
	}
	return problems
}

var valueFormat = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^\$value( *\| *(humanize(1024|Duration|Percentage)?|printf "%\.[0-9]f"))?$`)
})

// expandSummary supports a subset of Prometheus' templates that cannot loop or query.
func expandSummary(summary string, labels map[string]string, value float64) (string, error) {
	var out strings.Builder
	for {
		text, rest, found := strings.Cut(summary, "{{")
		out.WriteString(text)
		if !found {
			return out.String(), nil
		}
		action, rest, closed := strings.Cut(rest, "}}")
		action = strings.Trim(action, " ")
		switch label, isLabel := strings.CutPrefix(action, "$labels."); {
		case !closed:
			return "", errors.New("{{ is not closed")
		case action == "$value": // as a template prints it, without building one for each alert
			fmt.Fprint(&out, value)
		case valueFormat().MatchString(action):
			text, err := template.NewTemplateExpander(context.Background(), "{{ $value := . }}{{ "+action+" }}", "summary", value, 0, nil, nil, nil).Expand()
			if out.WriteString(text); err != nil {
				return "", err
			}
		case isLabel && model.LegacyValidation.IsValidLabelName(label):
			out.WriteString(labels[label])
		default:
			return "", fmt.Errorf("unsupported template {{ %s }}", action)
		}
		summary = rest
	}
}
