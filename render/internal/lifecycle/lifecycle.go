// Package lifecycle knows which Kubernetes releases serve each version of a built-in
// kind, and have its fields. It knows nothing of feature gates or a cluster's configuration.
package lifecycle

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/version"
	apiversion "k8s.io/apimachinery/pkg/version"
)

//go:generate go run -tags clientset ./gen

// Release is the minor version of a Kubernetes 1.x release.
type Release uint

// ParseRelease accepts a version as a cluster reports it, such as 1.34 or v1.34.2-gke.1.
func ParseRelease(text string) (Release, error) {
	v, err := version.ParseGeneric(text)
	if err != nil || v.Major() != 1 {
		return 0, fmt.Errorf("invalid Kubernetes version %q: use a version such as 1.34", text)
	}
	return Release(v.Minor()), nil
}

func (r Release) String() string { return fmt.Sprintf("1.%d", uint(r)) }

// api is one version of a kind.
type api struct {
	apiVersion, kind string
	// removed is the first release without it, or 0 if no removal is planned.
	introduced, removed Release
	// finalGroup is the group of its replacement, or else its own.
	finalGroup string
}

func (a api) isServed(r Release) bool { return a.introduced <= r && (a.removed == 0 || r < a.removed) }

// supplement has the kinds that k8s.io/api lacks or has no lifecycle for.
var supplement = []api{
	{"apiextensions.k8s.io/v1", "CustomResourceDefinition", 16, 0, "apiextensions.k8s.io"},
	{"apiextensions.k8s.io/v1beta1", "CustomResourceDefinition", 7, 22, "apiextensions.k8s.io"},
	{"apiregistration.k8s.io/v1", "APIService", 10, 0, "apiregistration.k8s.io"},
	{"apiregistration.k8s.io/v1beta1", "APIService", 7, 22, "apiregistration.k8s.io"},
	{"autoscaling/v2beta1", "HorizontalPodAutoscaler", 8, 25, "autoscaling"},
	{"autoscaling/v2beta2", "HorizontalPodAutoscaler", 12, 26, "autoscaling"},
	{"batch/v2alpha1", "CronJob", 5, 21, "batch"},
	{"extensions/v1beta1", "PodSecurityPolicy", 2, 16, "policy"},
	{"node.k8s.io/v1alpha1", "RuntimeClass", 12, 24, "node.k8s.io"},
	{"policy/v1beta1", "PodSecurityPolicy", 10, 25, "policy"},
	{"rbac.authorization.k8s.io/v1alpha1", "ClusterRole", 3, 23, "rbac.authorization.k8s.io"},
	{"rbac.authorization.k8s.io/v1alpha1", "ClusterRoleBinding", 3, 23, "rbac.authorization.k8s.io"},
	{"rbac.authorization.k8s.io/v1alpha1", "Role", 3, 23, "rbac.authorization.k8s.io"},
	{"rbac.authorization.k8s.io/v1alpha1", "RoleBinding", 3, 23, "rbac.authorization.k8s.io"},
	{"scheduling.k8s.io/v1alpha1", "PriorityClass", 8, 23, "scheduling.k8s.io"},
	{"scheduling.k8s.io/v1alpha3", "CompositePodGroup", 37, 0, "scheduling.k8s.io"},
	{"scheduling.k8s.io/v1alpha3", "PodGroup", 37, 0, "scheduling.k8s.io"},
	{"scheduling.k8s.io/v1alpha3", "Workload", 37, 0, "scheduling.k8s.io"},
	{"settings.k8s.io/v1alpha1", "PodPreset", 6, 20, "settings.k8s.io"},
}

// Status is the state of one version of a kind in a release.
type Status struct {
	Served bool
	// Removed is 0 if no removal is planned.
	Introduced, Removed Release
	// Alternative is the most stable other apiVersion of the kind that the release
	// serves, or empty.
	Alternative string
}

// Lookup returns the status of a kind in a release, and whether the kind is known.
func Lookup(apiVersion, kind string, r Release) (Status, bool) {
	var versions []api
	for _, table := range [][]api{generated, supplement} {
		for _, a := range table {
			if a.kind == kind {
				versions = append(versions, a)
			}
		}
	}
	i := slices.IndexFunc(versions, func(a api) bool { return a.apiVersion == apiVersion })
	if i < 0 {
		return Status{}, false
	}
	own := versions[i]
	s := Status{Served: own.isServed(r), Introduced: own.introduced, Removed: own.removed}
	for _, a := range versions {
		if a == own || a.finalGroup != own.finalGroup || !a.isServed(r) {
			continue
		}
		order := apiversion.CompareKubeAwareVersionStrings(path.Base(a.apiVersion), path.Base(s.Alternative))
		if s.Alternative == "" || order > 0 || order == 0 && strings.HasPrefix(a.apiVersion, a.finalGroup) {
			s.Alternative = a.apiVersion
		}
	}
	return s, true
}

// lastWithDefaultBetas is the last release whose new beta APIs were on by default.
const lastWithDefaultBetas Release = 23

// Latest returns the newest release that the tables know.
func Latest() Release {
	return slices.MaxFunc(generated, func(a, b api) int { return cmp.Compare(a.introduced, b.introduced) }).introduced
}

// ListDefaultAPIs returns what a cluster of a release serves unless it is configured
// otherwise, both as GROUP/VERSION and as GROUP/VERSION/KIND.
func ListDefaultAPIs(r Release) (names []string) {
	for _, a := range slices.Concat(generated, supplement) {
		version := path.Base(a.apiVersion)
		if a.isServed(r) && !strings.Contains(version, "alpha") && (!strings.Contains(version, "beta") || a.introduced <= lastWithDefaultBetas) {
			names = append(names, a.apiVersion, a.apiVersion+"/"+a.kind)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
