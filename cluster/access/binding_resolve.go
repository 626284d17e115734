package access

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
	"github.com/writ-dev/writ/cluster/internal/index"
)

// ResolvedBinding is a Binding with its credentials.
type ResolvedBinding struct {
	Files, Variables map[string]string
}

// ResolveBinding returns the files and variables of a Dependency on Writ's cluster, or why
// its consumer cannot have them yet. deriveLogin returns a generation of an instance's login.
func ResolveBinding(s State, d *api.Dependency, deriveLogin func(*api.Binding, int32) (username, password string)) (_ ResolvedBinding, problem string) {
	decided, refusal := Decide(s, d)
	if refusal != nil {
		return ResolvedBinding{}, refusal.Message
	}

	b, problems := DescribeBinding(s, decided)
	if len(problems) > 0 {
		return ResolvedBinding{}, formatProblem(problems[0])
	}
	if b.Unknown != "" {
		return ResolvedBinding{}, b.Unknown
	}

	credentials, missing := ReadLogin(s, d)
	if missing != nil {
		return ResolvedBinding{}, formatProblem(*missing)
	}
	if d.Spec.Target.Class != "" {
		instance := FindBinding(s, d)
		if instance == nil || instance.Spec.Active == 0 {
			return ResolvedBinding{}, "its instance has yet to learn the credentials"
		}
		username, password := deriveLogin(instance, instance.Spec.Active)
		credentials = map[string]string{"username": username, "password": password}
	}

	variables := fillValues(b.Variables, credentials)
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if strings.ContainsRune(variables[name], 0) {
			return ResolvedBinding{}, "the value of " + name + " has a NUL byte, which no variable can hold; correct the Secret"
		}
	}
	return ResolvedBinding{Files: fillValues(b.Files, credentials), Variables: variables}, ""
}

func formatProblem(p api.Problem) string { return strings.TrimSuffix(p.Message+"; "+p.Hint, "; ") }

func fillValues(values map[string]binding.Value, credentials map[string]string) map[string]string {
	filled := make(map[string]string, len(values))
	for name, v := range values {
		filled[name] = v.Fill(credentials)
	}
	return filled
}

// ReadLogin returns the credentials of an existing service by key. The Problem, which
// holds no credential, says what is missing; for the Secret its code is api.CodeNotFound.
func ReadLogin(s Getter, d *api.Dependency) (map[string]string, *api.Problem) {
	keys := d.Spec.Binding.ListKeys()
	if len(keys) == 0 {
		return nil, nil
	}

	k := api.Secret.Key(d.Namespace, d.Spec.Binding.Secret)
	return binding.ReadSecret(k, Find[corev1.Secret](s, k), slices.Sorted(maps.Values(keys)))
}

// ListDependenciesOf decodes the Dependencies of one consumer, oldest first. Of those that
// set one variable, the last counts.
func ListDependenciesOf(s State, namespace string, c api.WorkloadReference) (list []*api.Dependency) {
	for _, o := range index.NewFinder(s).Find(api.DependencyKind, namespace, index.ByConsumer(namespace, c.Kind+"/"+c.Name)) {
		if d, err := api.Decode[api.Dependency](o); err == nil {
			list = append(list, d)
		}
	}

	slices.SortStableFunc(list, func(a, b *api.Dependency) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	return list
}
