package content

import (
	"regexp"
	"strings"

	"github.com/prometheus/prometheus/promql/parser"
	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang"
)

// ruleParser accepts what any feature flag of Prometheus allows.
var ruleParser = parser.NewParser(parser.Options{
	EnableExperimentalFunctions: true,
	EnableBinopFillModifiers:    true,
})

var quoted = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// parseExpression returns nil for templates too. Unless the reader is known to be
// Prometheus, it also does for what may be LogQL or MetricsQL.
func parseExpression(text string, isPrometheus bool) error {
	_, err := ruleParser.ParseExpr(text)
	if err == nil {
		return nil
	}

	code := quoted.ReplaceAllString(text, `""`)
	isTemplate := strings.Contains(code, "$") || strings.Contains(code, "{{") || lang.HasUnknown(code)
	isDialect := strings.Contains(code, "|") || dialectOperator.MatchString(code) || strings.Contains(err.Error(), "unknown function")
	if isTemplate || isDialect && !isPrometheus || strings.Contains(code, "holt_winters") { // Prometheus 2 has that function
		return nil
	}
	return err
}

var dialectOperator = regexp.MustCompile(`(?i)\b(default|if|ifnot|with|keep_metric_names)\b|\}\s*![=~]\s*"`)

// checkRule checks the current map, which has an expr.
func (w *walker) checkRule(rule reference.Node) {
	isRule := rule.Has("alert") || rule.Has("record")
	if !isRule || w.isSecret || strings.Contains(w.key.Group, "victoriametrics") || strings.Contains(w.key.Group, "loki") {
		return
	}
	if err := parseExpression(rule.Text("expr"), w.key.Kind == "PrometheusRule"); err != nil {
		w.warn(CodeSyntax, w.formatPath()+".expr", "correct the expression", "is not valid PromQL: %v", err)
	}
}

// findRuleErrors checks the expressions of a text that is a rule file.
func findRuleErrors(text string) (errs []syntaxError) {
	var file struct {
		Groups []struct {
			Rules []struct{ Expr yaml.Node }
		}
	}
	if !strings.Contains(text, "expr:") || yaml.Unmarshal([]byte(text), &file) != nil {
		return nil
	}

	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			if rule.Expr.Kind != yaml.ScalarNode {
				continue
			}
			if err := parseExpression(rule.Expr.Value, false); err != nil {
				errs = append(errs, syntaxError{rule.Expr.Line, err.Error()})
			}
		}
	}
	return errs
}
