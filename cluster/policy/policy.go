// Package policy applies ValidatingAdmissionPolicies: rules in CEL about what may
// be written to the cluster, as Kubernetes has them.
//
// A policy says what is right, a binding says where that counts and what becomes
// of a breach. The package is pure: the registry asks it about every write that a
// person, a program or a controller makes, and the compiler about the documents of
// a bundle. Evaluation is bounded in cost and time, and sees nothing but the
// request, the objects, the parameters and the namespace.
package policy

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/expression"
)

// Policy is a compiled ValidatingAdmissionPolicy. It is safe for concurrent use.
type Policy struct {
	name        string
	spec        *admissionv1.ValidatingAdmissionPolicySpec
	match       *matcher
	variables   []named
	conditions  []named
	validations []validation
	annotations []named
}

// named is an expression with its name or key.
type named struct {
	name    string
	program *expression.Program
}

type validation struct {
	rule, message *expression.Program
	text          string
	reason        metav1.StatusReason
}

// Compile compiles a policy and reports what is wrong with it.
func Compile(p *admissionv1.ValidatingAdmissionPolicy) (*Policy, []api.Problem) {
	return compile(p, expression.AnyType)
}

// compile takes objects to be of a type.
func compile(v *admissionv1.ValidatingAdmissionPolicy, object *expression.Type) (*Policy, []api.Problem) {
	c := &compiler{variables: variables(object, v.Spec.ParamKind != nil)}
	p := &Policy{name: v.Name, spec: &v.Spec}
	var err error
	if p.match, err = newMatcher(v.Spec.MatchConstraints); err != nil {
		c.wrong(".spec.matchConstraints", "%v", err)
	}
	// Conditions come before variables, and do without them.
	for i, m := range v.Spec.MatchConditions {
		at := api.IndexPath(".spec.matchConditions", i)
		c.unique(at+".name", m.Name)
		p.conditions = append(p.conditions, named{m.Name, c.compile(at+".expression", m.Expression, "bool")})
	}
	clear(c.seen)
	for i, x := range v.Spec.Variables {
		at := api.IndexPath(".spec.variables", i)
		if c.unique(at+".name", x.Name); !identifier.MatchString(x.Name) {
			c.wrong(at+".name", "%q is not a valid CEL identifier", x.Name)
		}
		program := c.compile(at+".expression", x.Expression)
		if program != nil {
			c.variables = append(c.variables, expression.Variable{Name: variablePrefix + x.Name, Type: program.Result()})
		}
		p.variables = append(p.variables, named{x.Name, program})
	}
	for i, x := range v.Spec.Validations {
		p.validations = append(p.validations, c.validation(api.IndexPath(".spec.validations", i), x))
	}
	clear(c.seen)
	for i, a := range v.Spec.AuditAnnotations {
		at := api.IndexPath(".spec.auditAnnotations", i)
		c.unique(at+".key", a.Key)
		p.annotations = append(p.annotations, named{v.Name + "/" + a.Key, c.compile(at+".valueExpression", a.ValueExpression, "string", "null")})
	}
	return p, c.problems
}

const variablePrefix = "variables."

var identifier = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

type compiler struct {
	variables []expression.Variable
	problems  []api.Problem
	seen      map[string]bool
}

func (c *compiler) wrong(at, format string, args ...any) {
	c.problems = append(c.problems, api.Problem{Code: api.CodeInvalid, Path: at, Message: fmt.Sprintf(format, args...)})
}

func (c *compiler) unique(at, name string) {
	if c.seen == nil {
		c.seen = map[string]bool{}
	}
	switch {
	case name == "":
		c.problems = append(c.problems, api.Problem{Code: api.CodeRequired, Path: at, Message: "is required"})
	case c.seen[name]:
		c.problems = append(c.problems, api.Problem{Code: api.CodeDuplicate, Path: at, Message: name + " is a duplicate"})
	}
	c.seen[name] = true
}

func (c *compiler) validation(at string, x admissionv1.Validation) validation {
	v := validation{rule: c.compile(at+".expression", x.Expression, "bool"), text: strings.TrimSpace(x.Message), reason: metav1.StatusReasonInvalid}
	if strings.Contains(v.text, "\n") {
		c.wrong(at+".message", "message must not contain line breaks")
	}
	if v.text == "" {
		v.text = "failed expression: " + strings.TrimSpace(x.Expression)
	}
	if strings.TrimSpace(x.MessageExpression) != "" {
		v.message = c.compile(at+".messageExpression", x.MessageExpression, "string")
	}
	if x.Reason != nil {
		v.reason = *x.Reason
	}
	if codes[v.reason] == 0 {
		c.problems = append(c.problems, api.Problem{Code: api.CodeUnsupported, Path: at + ".reason", Message: fmt.Sprintf("unsupported reason %q", v.reason),
			Hint: "use Invalid, Forbidden, Unauthorized or RequestEntityTooLarge"})
	}
	return v
}

// compile compiles one expression; it must give one of the types, if there are any.
func (c *compiler) compile(at, text string, results ...string) *expression.Program {
	if strings.TrimSpace(text) == "" {
		c.problems = append(c.problems, api.Problem{Code: api.CodeRequired, Path: at, Message: "is required"})
		return nil
	}
	program, err := expression.Compile(text, expression.Options{Variables: c.variables})
	var list expression.Errors
	switch {
	case errors.As(err, &list):
		for _, e := range list {
			p := api.Problem{Code: api.CodeInvalid, Path: at, Message: fmt.Sprintf("%d:%d: %s", e.Line, e.Column, e.Message)}
			if strings.Contains(e.Message, "'authorizer'") {
				p.Hint = "the CEL authorizer is not supported by Writ: check request.userInfo.groups, or use RBAC"
			}
			c.problems = append(c.problems, p)
		}
		return nil
	case err != nil:
		c.wrong(at, "%v", err)
		return nil
	}
	if got := program.Result().String(); got != "dyn" && len(results) > 0 && !contains(results, got) {
		c.wrong(at, "must evaluate to %s, got %s", strings.Join(results, " or "), got)
	}
	return program
}

func contains(names []string, got string) bool {
	for _, n := range names {
		if strings.HasPrefix(got, n) {
			return true
		}
	}
	return false
}
