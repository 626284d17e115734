package admission

import (
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// strategy holds everything that admission knows about one kind. Each is
// declared in a kind_*.go file. Nil functions are skipped.
type strategy struct {
	kind api.Kind
	// name validates metadata.name; nil requires a DNS subdomain.
	name func(string) []string
	// plainFinalizers permits finalizers without a domain prefix.
	plainFinalizers bool
	defaults        func(tree)
	// written holds Kubernetes' rules on what normalization erases, such as an empty list.
	written func(*problems, tree)
	// validate, update and status are Kubernetes' rules for an object, for an
	// update and for a status update.
	validate       rule
	update, status updateRule

	// The remaining fields apply to Writ's cluster only.

	// supported lists the supported fields (see parseAllow), or is allFields.
	supported string
	// podSpec is the path of the kind's pod spec, if it has one. The lists in
	// supported_*.go apply below it.
	podSpec string
	// refusals explain why particular fields are unsupported.
	refusals []refusal
	// restrict reports unsupported values that a field list cannot express.
	restrict rule
	// reserved reports fields that only the cluster may write.
	reserved updateRule
	// warnings reports settings that Writ accepts but that have no effect.
	warnings func(*warnings, object.Object)

	parse   sync.Once
	allowed *allow // parsed from supported on first use
}

// allFields is the supported list of a kind without unsupported fields.
const allFields = "*"

type (
	rule       func(*problems, object.Object, tree)
	updateRule func(p *problems, new, old object.Object)
)

var strategies = []*strategy{
	&namespaceStrategy, &nodeStrategy, &leaseStrategy, &eventStrategy, &eventsV1Strategy, &serviceAccountStrategy,
	&configMapStrategy, &secretStrategy, &resourceQuotaStrategy, &limitRangeStrategy,
	&podStrategy, &podTemplateStrategy, &deploymentStrategy, &replicaSetStrategy, &daemonSetStrategy, &statefulSetStrategy,
	&replicationControllerStrategy, &controllerRevisionStrategy, &jobStrategy, &cronJobStrategy,
	&autoscalerStrategy, &priorityClassStrategy, &disruptionBudgetStrategy,
	&serviceStrategy, &endpointsStrategy, &endpointSliceStrategy, &networkPolicyStrategy, &ingressStrategy, &ingressClassStrategy,
	&claimStrategy, &persistentVolumeStrategy, &storageClassStrategy,
	&roleStrategy, &clusterRoleStrategy, &roleBindingStrategy, &clusterRoleBindingStrategy,
	&admissionPolicyStrategy, &policyBindingStrategy,
	&serviceClassStrategy, &serviceInstanceStrategy, &blueprintStrategy, &bindingStrategy, &offerStrategy, &dependencyStrategy, &grantStrategy, &releaseStrategy, &releaseRevisionStrategy, &sourceStrategy, &monitorStrategy, &workflowStrategy, &loginStrategy,
	// Not served by Writ; validated for Kubernetes only.
	&validatingWebhookStrategy, &mutatingWebhookStrategy, &ipAddressStrategy,
}

// genericStrategy applies to custom resources and to kinds without rules of their own.
var genericStrategy = strategy{plainFinalizers: true, supported: allFields}

func findStrategy(k api.Kind) *strategy {
	for _, s := range strategies {
		if s.kind.Kind == k.Kind && s.kind.Group == k.Group && (s.kind.Version == k.Version || s.kind.Version == "") && !k.Custom {
			return s
		}
	}
	return &genericStrategy
}

func (s *strategy) validateWritten(p *problems, t tree) {
	if s.written != nil {
		s.written(p, t)
	}
}

// typed adapts a rule that takes the kind's Go type.
func typed[T any](validate func(*problems, *T)) rule {
	return func(p *problems, o object.Object, _ tree) {
		decode(p, o, func(v *T) { validate(p, v) })
	}
}

// typedUpdate adapts an update rule that takes the kind's Go type.
func typedUpdate[T any](validate func(p *problems, new, old *T)) updateRule {
	return func(p *problems, new, old object.Object) {
		decode(p, new, func(n *T) { decode(p, old, func(o *T) { validate(p, n, o) }) })
	}
}

// inSpec adapts a defaulting function that takes the object's spec.
func inSpec(defaults func(tree)) func(tree) {
	return func(t tree) { defaults(t.make("spec")) }
}

// decode hands the typed form of o to check, or reports why there is none.
func decode[T any](p *problems, o object.Object, check func(*T)) {
	v, err := api.Decode[T](o)
	if err != nil {
		if len(p.list) == 0 { // otherwise the schema has named the field
			p.invalid("", "%v", err)
		}
		return
	}
	check(v)
}
