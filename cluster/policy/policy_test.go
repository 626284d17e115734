package policy_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/registry"
)

// install binds a policy that, unless spec overrides it, denies every write of a Secret.
func install(spec, binding string) Step {
	return Steps(
		Create("ValidatingAdmissionPolicy/p", `spec: {validations: [{expression: "false"}],
			matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: ["*"], resources: [secrets]}]}}`, "spec: {"+spec+"}"),
		Create("ValidatingAdmissionPolicyBinding/b", `spec: {policyName: p, validationActions: [Deny]}`, "spec: {"+binding+"}"))
}

// wantWarning creates a Secret and expects one warning that contains text.
func wantWarning(text string) Step {
	return func(ctx context.Context, c *registry.Client) error {
		o, err := api.Encode(api.Secret, &corev1.Secret{Namespace: "default", Name: "a"})
		if err != nil {
			return err
		}
		out, err := c.CreateWith(ctx, o, registry.WriteOptions{})
		if err == nil && (len(out.Warnings) != 1 || !strings.Contains(out.Warnings[0], text)) {
			return fmt.Errorf("got warnings %q, want %q", out.Warnings, text)
		}
		return err
	}
}

func TestAdmission(t *testing.T) {
	const (
		label  = `metadata: {labels: {env: prod}}`
		broken = `expression: "object.missing == 1"`
		warn   = `validationActions: [Warn]`
		params = `paramKind: {apiVersion: v1, kind: ConfigMap}, validations: [{expression: "object.metadata.name == params.data.name"}]`
	)
	allowed := Create("Secret/a")
	denied := func(message string) Step { return WantError(Create("Secret/b", label), message) }
	Cases{
		"deny":               {install("", ""), denied("'p' with binding 'b' denied request: failed expression: false"), Create("ConfigMap/a")},
		"warn":               {install("", warn), wantWarning("failed expression")},
		"unbound":            {install("", ""), Delete("ValidatingAdmissionPolicyBinding"), allowed},
		"deletion":           {allowed, install("", ""), WantError(Delete("Secret/a"), "denied")},
		"object selector":    {install("", `matchResources: {objectSelector: {matchLabels: {env: prod}}}`), allowed, denied("denied")},
		"error fails closed": {install(`validations: [{`+broken+`}]`, ""), denied("resulted in error")},
		"error is ignored":   {install(`failurePolicy: Ignore, validations: [{`+broken+`}]`, ""), allowed},
		"invalid policy":     {WantError(install(`validations: [{expression: "1"}]`, ""), "must evaluate to bool")},
		"optional params":    {install(params, `paramRef: {name: c, parameterNotFoundAction: Allow}`), allowed},

		"condition":                   {install(`matchConditions: [{name: a, expression: "request.name == 'b'"}]`, ""), allowed, denied("denied")},
		"condition error":             {install(`matchConditions: [{name: a, `+broken+`}]`, ""), denied("match condition a")},
		"condition error, Warn":       {install(`matchConditions: [{name: a, `+broken+`}]`, warn), wantWarning("match condition a")},
		"condition error, then false": {install(`matchConditions: [{name: a, `+broken+`}, {name: b, expression: "false"}]`, ""), allowed},
		"required params": {
			install(params, `paramRef: {name: c, parameterNotFoundAction: Deny}`), denied("no params found"),
			Create("ConfigMap/c", `data: {name: a}`), allowed, denied("failed expression"),
		},
		"namespace selector": {
			install("", `matchResources: {namespaceSelector: {matchLabels: {env: prod}}}`), allowed, Patch("Namespace/default", label), denied("denied"),
		},
		"excluded name": {
			install("", `matchResources: {excludeResourceRules: [{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*"], resourceNames: [a]}]}`),
			allowed, denied("denied"),
		},
		"old object": {
			install(`validations: [{expression: "oldObject == null", message: write once}]`, ""), allowed, WantError(Patch("Secret/a", label), "write once"),
		},
		"lazy variables": {
			install(`variables: [{name: unused, `+broken+`}, {name: who, expression: request.name}],
				validations: [{expression: "false", messageExpression: "'not ' + variables.who"}]`, ""),
			denied("not b"),
		},
	}.Run(t)
}
