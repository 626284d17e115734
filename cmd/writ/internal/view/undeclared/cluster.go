package undeclared

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
)

// ErrNoObserver means that nothing records connections on a Kubernetes cluster.
var ErrNoObserver = errors.New("no observer reports, so the connections are unknown; run 'writ observer install', or check its pods")

var errForbidden = errors.New("you may not list Observations")

// cluster is what was read of Kubernetes for one namespace, or for all.
type cluster struct {
	*diagnose.LiveAccess
	namespace string
	records   []record
	// invalid counts the records that no observer could have written.
	invalid int
	origins Origins
	// applied has the time of the last apply of each object in a release, keyed like origins.
	applied map[string]time.Time
	nodes   map[string][]netip.Addr
	// endpoints has the EndpointSlices of each Service, and seesEndpoints their namespaces.
	endpoints     map[object.Key][]*discoveryv1.EndpointSlice
	seesEndpoints map[string]bool
	// services has the decoded Services by namespace and name. See listServices.
	services map[string]map[string]*corev1.Service
}

func readCluster(ctx context.Context, c *client.Client, namespace string) (*cluster, error) {
	live, err := diagnose.ReadLiveAccess(ctx, c, namespace)
	switch {
	case err != nil:
		return nil, err
	case !live.HasObserver:
		return nil, ErrNoObserver
	case !live.CanList(api.ObservationKind, namespace):
		return nil, fmt.Errorf("%w in %s; pass a namespace that you may view with -n, or ask whether the observer is still installed", errForbidden, cmp.Or(namespace, "all namespaces"))
	}

	k := &cluster{LiveAccess: live, namespace: namespace}
	k.records, k.invalid = mergeRecords(live.Observations)
	k.readReleases(ctx, c)
	if err := k.readNodes(ctx, c); err != nil {
		return nil, err
	}
	return k, k.readEndpoints(ctx, c)
}

func (k *cluster) readReleases(ctx context.Context, c *client.Client) {
	releases, _ := listReleases(ctx, &kube.Cluster{Client: c}, k.namespace) // they only make the answers more exact
	k.origins = collectOrigins(releases)

	k.applied = map[string]time.Time{}
	for _, r := range releases {
		for _, i := range r.Spec.Inventory {
			k.applied[i.Namespace+"/"+i.Kind+"/"+i.Name] = r.Spec.AppliedAt.Time
		}
	}
}

func (k *cluster) readNodes(ctx context.Context, c api.Client) error {
	if !slices.ContainsFunc(k.records, func(r record) bool { return r.Peer.Node != "" }) {
		return nil
	}
	nodes, err := controller.ListMatching[corev1.Node](ctx, c, api.Node, api.ListOptions{})
	if err != nil && !apierrors.IsForbidden(err) {
		return fmt.Errorf("read nodes: %w", err)
	}

	k.nodes = map[string][]netip.Addr{}
	for _, node := range nodes {
		for _, a := range node.Status.Addresses {
			if address, err := netip.ParseAddr(a.Address); err == nil && a.Type == corev1.NodeInternalIP {
				k.nodes[node.Name] = append(k.nodes[node.Name], address)
			}
		}
	}
	return nil
}

// readEndpoints reads those of the API, and of the namespaces whose Services were addressed.
func (k *cluster) readEndpoints(ctx context.Context, c api.Client) error {
	namespaces := []string{api.APIServiceNamespace}
	for _, r := range k.records {
		if r.Peer.Service != "" {
			namespaces = addSorted(namespaces, r.Peer.Namespace)
		}
	}

	k.endpoints = map[object.Key][]*discoveryv1.EndpointSlice{}
	k.seesEndpoints = map[string]bool{}
	for _, namespace := range namespaces {
		list, err := controller.ListMatching[discoveryv1.EndpointSlice](ctx, c, api.EndpointSlice, api.ListOptions{Namespace: namespace})
		if err != nil && !apierrors.IsForbidden(err) {
			return fmt.Errorf("read endpoints in %s: %w", namespace, err)
		}

		k.seesEndpoints[namespace] = err == nil
		for _, slice := range list {
			service := api.Service.Key(namespace, slice.Labels[discoveryv1.LabelServiceName])
			k.endpoints[service] = append(k.endpoints[service], slice)
		}
	}
	return nil
}

func (k *cluster) has(key object.Key) bool { return !k.Objects[key].IsZero() }

// isGone reports whether a Service or a workload is known not to exist.
func (k *cluster) isGone(key object.Key) bool {
	return key.Name != "" && !k.has(key) && k.CanList(api.Kind{Group: key.Group, Kind: key.Kind, Namespaced: true}, key.Namespace)
}

// listServices returns those of a namespace by name.
func (k *cluster) listServices(namespace string) map[string]*corev1.Service {
	if k.services != nil {
		return k.services[namespace]
	}

	k.services = map[string]map[string]*corev1.Service{}
	for key, o := range k.Objects {
		if !api.Service.Is(o) {
			continue
		}
		if k.services[key.Namespace] == nil {
			k.services[key.Namespace] = map[string]*corev1.Service{}
		}
		if service, err := api.Decode[corev1.Service](o); err == nil {
			k.services[key.Namespace][key.Name] = service
		}
	}
	return k.services[namespace]
}

// findService returns nil if the Service is unknown.
func (k *cluster) findService(key object.Key) *corev1.Service {
	return k.listServices(key.Namespace)[key.Name]
}

// listExposing returns the ports of Services that lead to a port of a workload's pods.
func (k *cluster) listExposing(backend object.Key, r record) (list []access.Connection) {
	for _, service := range k.listServices(backend.Namespace) {
		for _, e := range k.Outlook.ListEndpoints(service, service.Spec.Ports) {
			if e.Backend == backend && e.HasTargetPort(r.Port, string(r.Protocol)) {
				list = append(list, e)
			}
		}
	}

	// The Service with the fewest backends opens the least.
	slices.SortStableFunc(list, func(a, b access.Connection) int {
		return cmp.Or(len(k.Outlook.ListBackends(a.Service))-len(k.Outlook.ListBackends(b.Service)), strings.Compare(a.Service.Name, b.Service.Name))
	})
	return list
}

// listEndpointAddresses returns where a Service leads, and whether any endpoint is ready.
func (k *cluster) listEndpointAddresses(service object.Key) (prefixes []netip.Prefix, isReady bool) {
	for _, slice := range k.endpoints[service] {
		for _, e := range slice.Endpoints {
			isReady = isReady || e.Conditions.Ready == nil || *e.Conditions.Ready
			for _, text := range e.Addresses {
				if address, err := netip.ParseAddr(text); err == nil {
					prefixes = append(prefixes, toPrefix(address))
				}
			}
		}
	}

	slices.SortFunc(prefixes, netip.Prefix.Compare)
	return slices.Compact(prefixes), isReady
}

// findEndpointPort returns the port that a port of a Service without a selector leads to.
func (k *cluster) findEndpointPort(service object.Key, p corev1.ServicePort) int32 {
	for _, slice := range k.endpoints[service] {
		for _, port := range slice.Ports {
			if port.Port != nil && *cmp.Or(port.Name, new(string)) == p.Name {
				return *port.Port
			}
		}
	}
	return cmp.Or(p.TargetPort.IntVal, p.Port)
}

// describe returns the attempt of a record, with its origin and coverage.
func (k *cluster) describe(r record) Attempt {
	a := r.toAttempt()
	a.Origin = k.origins[a.Namespace+"/"+a.Consumer]
	a.Coverage = new(k.findCoverage(r.namespace))
	return a
}

func (k *cluster) findCoverage(namespace string) access.Coverage {
	if i := slices.IndexFunc(k.Coverage, func(c access.Coverage) bool { return c.Namespace == namespace }); i >= 0 {
		return k.Coverage[i]
	}
	return access.Coverage{Namespace: namespace}
}

func isObserved(coverage []access.Coverage) bool {
	return slices.ContainsFunc(coverage, func(c access.Coverage) bool { return len(c.Nodes) > 0 })
}

func toPrefix(address netip.Addr) netip.Prefix { return netip.PrefixFrom(address, address.BitLen()) }

func formatPrefixes(prefixes []netip.Prefix) string {
	var texts []string
	for _, p := range prefixes {
		texts = append(texts, p.String())
	}
	return declare.FormatList(texts)
}

func nameWorkload(k object.Key) string { return k.Namespace + "/" + k.Kind + "/" + k.Name }
