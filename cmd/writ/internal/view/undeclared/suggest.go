package undeclared

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
)

// Suggestion is a dependency that a workload should declare.
type Suggestion struct {
	Attempt
	// NeedsSettings says that it does not work until writ.yaml has what Report.Skipped names.
	NeedsSettings bool

	target target
	// name is the key in the workload's dependencies.
	name string
}

// objectName is the name that the standard library gives the Dependency.
func (s Suggestion) objectName() string {
	_, workload, _ := strings.Cut(s.Consumer, "/")
	return workload + "-" + s.name
}

// FindConsumer returns the key of the workload.
func (a Attempt) FindConsumer() object.Key {
	return access.Connection{Namespace: a.Namespace, Consumer: a.Consumer}.FindConsumer()
}

// BuildDependency returns the declaration to add to the source.
func (s Suggestion) BuildDependency() declare.Dependency {
	t := s.target
	if t.namespace == s.Namespace {
		t.namespace = "" // the source may serve several namespaces
	}
	return declare.Dependency{Consumer: s.FindConsumer(), Label: s.name, Reference: s.target.formatReference(s.Namespace), Target: t.formatYAML()}
}

// Suggest returns the missing declarations of a namespace, or of all if it is
// empty, sorted by workload. It also returns the attempts for which no complete
// declaration can be written; their Fix says why.
func Suggest(ctx context.Context, c api.Client, namespace string) (suggestions []Suggestion, skipped []Attempt, err error) {
	attempts, err := listAttempts(ctx, c, namespace, []string{api.ReasonObserved, api.ReasonUndeclared}, func(_ *Attempt, _ string, d *declaration) bool {
		return d == nil || d.observed
	})
	if err != nil {
		return nil, nil, err
	}
	for _, a := range attempts {
		if slices.ContainsFunc(attempts, func(b Attempt) bool {
			return b.Namespace == a.Namespace && b.Consumer == a.Consumer && strings.HasPrefix(b.Target, a.Target+":")
		}) {
			continue // a lookup that led to a connection, which names the port
		}
		targets, err := completeTarget(ctx, c, a)
		if err != nil {
			a.Fix = err.Error()
			skipped = append(skipped, a)
		}
		for _, t := range targets {
			suggestions = append(suggestions, Suggestion{Attempt: a, target: t})
		}
	}
	return suggestions, skipped, assignNames(ctx, c, namespace, suggestions)
}

// completeTarget returns what to declare for an attempt. A Service that was only
// looked up gets all of its ports.
func completeTarget(ctx context.Context, c api.Client, a Attempt) ([]target, error) {
	kind, name, _ := strings.Cut(a.Consumer, "/")
	i := slices.IndexFunc(api.Workloads, func(k api.Kind) bool { return k.Kind == kind })
	if i < 0 || len(validation.IsDNS1123Subdomain(name)) > 0 {
		return nil, fmt.Errorf("%q is not a workload", a.Consumer)
	}
	if _, err := c.Get(ctx, api.Workloads[i].Key(a.Namespace, name)); err != nil {
		return nil, err
	}
	t, err := a.readTarget()
	switch {
	case err != nil:
		return nil, err
	case t.port != 0:
		return []target{t}, nil
	case t.service == "":
		return nil, fmt.Errorf("the lookup was refused, so the port is unknown; use observe mode, or %s", a.Fix)
	}
	o, err := c.Get(ctx, api.Service.Key(t.namespace, t.service))
	if err != nil {
		return nil, err
	}
	service, err := api.Decode[corev1.Service](o)
	if err != nil {
		return nil, err
	}
	if len(service.Spec.Ports) == 0 {
		return []target{t}, nil
	}
	var targets []target
	for _, p := range service.Spec.Ports {
		if t.port = p.Port; !slices.Contains(targets, t) {
			targets = append(targets, t)
		}
	}
	return targets, nil
}

// assignNames gives each suggestion a name that no other Dependency has.
func assignNames(ctx context.Context, c api.Client, namespace string, suggestions []Suggestion) error {
	existing, err := c.List(ctx, api.DependencyKind, api.ListOptions{Namespace: namespace})
	if err != nil {
		return err
	}
	assignFreeNames(suggestions, listKeys(existing.Items))
	return nil
}

func listKeys(objects []object.Object) (keys []object.Key) {
	for _, o := range objects {
		keys = append(keys, o.Key())
	}
	return keys
}

func assignFreeNames(suggestions []Suggestion, existing []object.Key) {
	taken := map[[2]string]bool{}
	for _, k := range existing {
		taken[[2]string{k.Namespace, k.Name}] = true
	}

	for i := range suggestions {
		s := &suggestions[i]
		s.name = s.target.proposeName()
		for n := 2; taken[[2]string{s.Namespace, s.objectName()}]; n++ {
			s.name = fmt.Sprintf("%s-%d", s.target.proposeName(), n)
		}
		taken[[2]string{s.Namespace, s.objectName()}] = true
	}
}
