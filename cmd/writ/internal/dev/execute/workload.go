package execute

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/render/project"
)

// annotationDefaultContainer names the container that kubectl chooses.
const annotationDefaultContainer = "kubectl.kubernetes.io/default-container"

// findWorkload looks for the target in the namespaces of the project's release, and selects the
// namespace that has it.
func (s *session) findWorkload(ctx context.Context) (object.Object, error) {
	namespaces, err := s.listNamespaces(ctx)
	if err != nil {
		return object.Object{}, err
	}

	var found []object.Object
	var absence error
	for _, namespace := range namespaces {
		o, err := inspect.FindWorkload(ctx, s.cluster.Direct, namespace, s.Target)
		switch {
		case err == nil:
			found = append(found, o)
		case errors.Is(err, inspect.ErrUnknownName) || apierrors.IsNotFound(err):
			absence = cmp.Or(absence, err)
		default:
			return object.Object{}, err
		}
	}

	switch len(found) {
	case 0:
		s.Namespace = namespaces[0]
		return object.Object{}, absence
	case 1:
		s.Namespace = found[0].Namespace()
		return found[0], nil
	}
	return object.Object{}, terminal.Usagef("the namespaces %s and %s both have %s; choose one with -n", found[0].Namespace(), found[1].Namespace(), s.Target)
}

func (s *session) listNamespaces(ctx context.Context) ([]string, error) {
	if _, isInProject := project.FindEnclosing("."); s.isNamespaceNamed || !isInProject {
		return []string{s.Namespace}, nil
	}

	release, err := s.connector.FindRunningRelease(ctx, s.cluster, s.home, false)
	if release == nil {
		return []string{s.Namespace}, err
	}
	return release.Namespaces, nil
}

// findTemplateContainer returns the workload that an object acts for, and the chosen container of its template.
func (s *session) findTemplateContainer(ctx context.Context, named object.Object) (object.Object, *corev1.Container, error) {
	workload, err := s.findIdentity(ctx, named)
	if err != nil {
		return workload, nil, err
	}

	template, _ := api.PodTemplate(workload)
	container, err := s.chooseContainer(template.Annotations, &template.Spec)
	return workload, container, err
}

// findIdentity returns the workload that an object acts for, such as the Deployment of a pod.
func (s *session) findIdentity(ctx context.Context, o object.Object) (object.Object, error) {
	for range len(api.Workloads) {
		ref := access.FindPrincipal(o)
		if ref == nil && !api.IsAdopted(o.Meta().Labels) {
			ref = access.FindMaker(o)
		}
		if ref == nil {
			break
		}

		group := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).Group
		owner, err := s.cluster.Direct.Get(ctx, object.Key{Group: group, Kind: ref.Kind, Namespace: o.Namespace(), Name: ref.Name})
		if err != nil {
			return o, err
		}
		o = owner
	}

	if template, _ := api.PodTemplate(o); template == nil {
		return o, fmt.Errorf("%s is not a workload; name one, such as a Deployment", inspect.FormatWorkload(o.Key()))
	}
	return o, nil
}

// chooseContainer returns the container that the user has named, or else the default.
func (s *session) chooseContainer(annotations map[string]string, spec *corev1.PodSpec) (*corev1.Container, error) {
	containers := slices.Concat(spec.Containers, spec.InitContainers)

	var names []string
	for _, c := range containers {
		names = append(names, c.Name)
	}

	if s.Container != "" {
		i := slices.Index(names, s.Container)
		if i < 0 {
			return nil, fmt.Errorf("%s has no container %q; choose one of %s", s.Target, s.Container, strings.Join(names, ", "))
		}
		return &containers[i], nil
	}

	i := slices.Index(names, annotations[annotationDefaultContainer])
	if i < 0 && len(podstate.LongRunningContainers(spec)) > 1 {
		s.ui.StepOnce("note", fmt.Sprintf("using container %s of %s; choose another with --container", names[0], strings.Join(names, ", ")))
	}
	return &containers[max(i, 0)], nil
}
