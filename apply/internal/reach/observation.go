package reach

import (
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ListObservedNamespaces returns the namespaces of the peers that Observations name.
func ListObservedNamespaces(objects []object.Object) (namespaces []string) {
	for _, observation := range DecodeObservations(objects) {
		for _, c := range slices.Concat(observation.Incoming, observation.Outgoing) {
			namespaces = append(namespaces, c.Peer.Namespace)
		}
	}
	return namespaces
}

// DecodeObservations returns the Observations among objects. It leaves out a damaged one, whose node then counts as unobserved.
func DecodeObservations(objects []object.Object) (observations []*api.Observation) {
	for _, o := range objects {
		if !api.ObservationKind.Is(o) {
			continue
		}
		if observation, err := api.Decode[api.Observation](o); err == nil {
			observations = append(observations, observation)
		}
	}
	return observations
}

// ReadCoverage compares the Observations of a namespace, or of all, with the nodes that run its pods.
func ReadCoverage(ctx context.Context, c api.Client, namespace string, observations []*api.Observation) (coverage []access.Coverage, _ error) {
	pods, err := request.ListVisible(ctx, c, api.Pod, namespace)
	if err != nil {
		return nil, err
	}

	nodes := map[string][]string{}
	if namespace != "" {
		nodes[namespace] = nil
	}
	for _, o := range observations {
		if namespace == "" {
			nodes[o.Namespace] = nil
		}
	}
	for _, o := range pods {
		if pod, err := api.Decode[corev1.Pod](o); err == nil && pod.Status.Phase == corev1.PodRunning {
			nodes[pod.Namespace] = append(nodes[pod.Namespace], pod.Spec.NodeName)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		coverage = append(coverage, access.SummarizeCoverage(name, observations, nodes[name], time.Now()))
	}
	return coverage, nil
}
