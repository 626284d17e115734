package copies

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/isolate"
)

// survey is what a namespace has after the copy's release is deleted. Objects that exist only
// because of others are in no list.
type survey struct {
	// own are the copy's, such as retained claims.
	own []object.Object
	// foreign names the objects that others have created, and unlisted what could not be read.
	foreign, unlisted []string
}

// recordKinds only describe other objects, and the role admin cannot list some of them.
var recordKinds = []string{"Event", "Lease", "ControllerRevision", "PodTemplate", "CSIStorageCapacity", "Observation", "ReleaseRevision"}

// injectors are the managers of objects that a cluster adds to namespaces, besides controllers.
var injectors = []string{"pilot-discovery", "cert-manager", "trust-manager", "cilium", "kyverno", "openshift", "rancher", "k3s"}

// scaffoldManager is the field manager of every operator that was made with Kubebuilder or the
// Operator SDK and sets none, such as CloudNativePG. The API server takes it from the binary's name.
const scaffoldManager = "manager"

func surveyNamespace(ctx context.Context, c *deploy.Cluster, m *Mark) (s survey, _ error) {
	found, err := m.observe(ctx, c, nil)
	if err != nil {
		return s, err
	}

	s.unlisted = found.unlisted
	if found.undiscovered != nil {
		s.unlisted = append(s.unlisted, fmt.Sprintf("some kinds (%v)", found.undiscovered))
	}

	// What else Writ generates, such as the Job of a workflow, is the copy's unless others use Writ here.
	hasNeighbor := found.hasNeighbor || slices.ContainsFunc(found.objects, func(o object.Object) bool {
		return (api.DependencyKind.Is(o) || api.ServiceInstanceKind.Is(o)) && !isLabeled(o) && !isGenerated(o)
	})

	for _, o := range found.objects {
		switch {
		case o.Meta().DeletionTimestamp != "":
		case m.owns(o) && !found.others.has(o):
			s.own = append(s.own, o)
		case isRetained(o):
			s.foreign = append(s.foreign, formatName(o))
		case isGenerated(o) && !hasNeighbor:
			s.own = append(s.own, o)
		case !isDerived(o, found.kinds):
			s.foreign = append(s.foreign, formatName(o))
		}
	}

	slices.Sort(s.foreign)
	return s, nil
}

func listContents(ctx context.Context, c api.Client, kinds []api.Kind, m *Mark) (objects []object.Object, unlisted []string, _ error) {
	kinds = slices.DeleteFunc(slices.Clone(kinds), func(k api.Kind) bool { return k.System || slices.Contains(recordKinds, k.Kind) })
	lists, errs := make([]*api.List, len(kinds)), make([]error, len(kinds))
	var readers errgroup.Group
	readers.SetLimit(8)
	for i, k := range kinds {
		readers.Go(func() error {
			lists[i], errs[i] = c.List(ctx, k, api.ListOptions{Namespace: m.Namespace})
			return ctx.Err()
		})
	}
	if err := readers.Wait(); err != nil {
		return nil, nil, err
	}

	for i, k := range kinds {
		name := strings.TrimSuffix(k.Resource+"."+k.Group, ".")
		switch {
		case errs[i] == nil:
			objects = append(objects, lists[i].Items...)
		case apierrors.IsForbidden(errs[i]) && m.IsGuest && !slices.Contains(slices.Collect(maps.Values(m.Owned)), k.Kind): // a guest looks only for its own
		case apierrors.IsForbidden(errs[i]):
			unlisted = append(unlisted, name+" (forbidden)")
		case !apierrors.IsNotFound(errs[i]): // otherwise the kind has just gone
			unlisted = append(unlisted, fmt.Sprintf("%s (%v)", name, errs[i]))
		}
	}
	return objects, unlisted, nil
}

func listManagers(o object.Object) []string {
	return reference.Node{Value: o.Tree()}.Texts("metadata.managedFields.manager")
}

// isLabeled also asks for the field manager, since a clone of one of the copy's objects has its labels.
func isLabeled(o object.Object) bool {
	isByWrit := slices.Contains(listManagers(o), api.ManagerApply) || isByCluster(o)
	return o.Meta().Labels[isolate.Label] != "" && isByWrit
}

// isGenerated reports whether Writ has made an object for an instance, a policy, a workflow or a certificate.
func isGenerated(o object.Object) bool {
	managers := listManagers(o)
	if slices.Contains(managers, api.ManagerProvisioner) {
		return true
	}

	meta := o.Meta()
	if api.Secret.Is(o) && meta.Labels[api.LabelIssued] == "true" {
		return true
	}

	isMarked := meta.Annotations[api.AnnotationInstance] != "" || meta.Labels[api.LabelWorkflow] != "" || strings.HasPrefix(meta.Name, "writ-")
	return isMarked && slices.Contains(managers, api.ManagerApply)
}

// isRetained reports whether an object is a claim or part of an instance, which may outlast its release.
func isRetained(o object.Object) bool {
	isOfInstance := o.Meta().Annotations[api.AnnotationInstance] != "" || slices.Contains(listManagers(o), api.ManagerProvisioner)
	mayHoldData := api.PersistentVolumeClaim.Is(o) || isOfInstance && !api.OfferKind.Is(o)
	return mayHoldData && len(o.Meta().OwnerReferences) == 0
}

// isDerived reports whether an object exists only because of the namespace, or of another object
// that has a place in it.
func isDerived(o object.Object, namespaced []api.Kind) bool {
	hasLocalOwner := slices.ContainsFunc(o.Meta().OwnerReferences, func(owner object.OwnerReference) bool {
		return slices.ContainsFunc(namespaced, func(k api.Kind) bool { return k.Kind == owner.Kind })
	})
	return hasLocalOwner || o.Controller() != nil || reference.IsInEveryNamespace(o.Key()) || isByCluster(o)
}

// isByCluster reports whether only controllers have written an object. A manager that
// deploys for somebody, such as Flux's, is none of them.
func isByCluster(o object.Object) bool { return areOfCluster(listManagers(o), o) }

// areOfCluster is isByCluster for some of an object's managers.
func areOfCluster(managers []string, o object.Object) bool {
	if len(managers) == 0 {
		// Writ's controllers record none, but neither does the creator of an object without fields.
		return api.PersistentVolumeClaim.Is(o) || api.Endpoints.Is(o) || api.EndpointSlice.Is(o)
	}

	return !slices.ContainsFunc(managers, func(manager string) bool {
		isDeployer := slices.Contains([]string{"kustomize-controller", "helm-controller"}, manager) || strings.HasPrefix(manager, "argocd")
		isInjector := slices.ContainsFunc(injectors, func(prefix string) bool { return strings.HasPrefix(manager, prefix) })
		isController := manager == api.ManagerBindings || manager == scaffoldManager || diff.IsControllerManager(manager)
		return isDeployer || !isInjector && !isController
	})
}
