package suggest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/podstate"
)

const (
	// maxNamedHosts is the most hosts that replace "*". An app that calls more likely calls its users' hosts.
	maxNamedHosts = 8
	// maxNamedPorts is the most ports that replace "*". An app that uses more likely chooses them at random.
	maxNamedPorts = 8
)

// evidence is what a cluster knows about the use of Dependencies.
type evidence struct {
	state  access.State
	usage  map[object.Key]inspect.DependencyUsage
	counts []api.AccessCount
}

// readEvidence fails unless every node has given a complete report.
func (s *session) readEvidence(ctx context.Context, namespaces []string) (*evidence, error) {
	e := &evidence{usage: map[object.Key]inspect.DependencyUsage{}}
	var objects []object.Object
	for _, namespace := range namespaces {
		for _, k := range slices.Concat(api.Workloads, []api.Kind{api.DependencyKind}) {
			list, err := s.cluster.Direct.List(ctx, k, api.ListOptions{Namespace: namespace})
			if err != nil {
				return nil, fmt.Errorf("read %s: %w", k.Resource, err)
			}
			objects = append(objects, list.Items...)
		}

		usage, err := inspect.ReadUsage(ctx, s.cluster.Direct, namespace)
		if err != nil {
			return nil, err
		}
		if nodes := slices.Sorted(maps.Keys(usage.Unanswered)); len(nodes) > 0 {
			return nil, fmt.Errorf("nothing can be narrowed without the counts of node %s: %s", nodes[0], usage.Unanswered[nodes[0]])
		}
		for _, row := range usage.Dependencies {
			e.usage[api.DependencyKind.Key(row.Namespace, row.Name)] = row
		}
	}
	e.state = access.NewObjects(objects)

	// The hosts are read last, so that they cover every connection of the totals.
	var err error
	e.counts, err = inspect.CountAccess(ctx, s.cluster.Direct, "")
	return e, err
}

// narrow returns the references that replace a wide Dependency, which are none if it is unused.
// The error says why it must stay as it is.
func (e *evidence) narrow(d *api.Dependency) ([]string, error) {
	key := api.DependencyKind.Key(d.Namespace, d.Name)
	live, usage := access.Find[api.Dependency](e.state, key), e.usage[key]

	switch {
	case live == nil || live.Spec.Consumer != d.Spec.Consumer || formatWide(live) != formatWide(d):
		return nil, errors.New("the cluster does not have it in this form; apply the project")
	case d.Spec.HasVariables():
		return nil, errors.New("it sets variables")
	case !e.hasWorked(d, usage.Since):
		return nil, errors.New("the workload has no running pod that is ready, nor a run that succeeded while traffic was counted")
	case usage.State != "used" && usage.State != "unused":
		return nil, errors.New("its traffic is unknown")
	case usage.State == "unused" && d.Spec.Start == "ready":
		return nil, errors.New(`it carried no traffic, but has start: "ready"`)
	case usage.State == "unused" && live.Status.Phase != access.Ready:
		return nil, errors.New("its target is not ready, so it could not carry traffic")
	case usage.State == "unused":
		return nil, nil
	case d.Spec.Target.Service != nil:
		return narrowPorts(d.Spec.Target.Service.Name, usage.Ports)
	}

	counts := slices.DeleteFunc(slices.Clone(e.counts), func(c api.AccessCount) bool {
		return c.Namespace != d.Namespace || c.Consumer != d.Spec.Consumer.Kind+"/"+d.Spec.Consumer.Name
	})
	return narrowHosts(d.Spec.Target.External, counts, usage.Connections)
}

// hasWorked reports whether a consumer has a ready pod, or a pod that has done all its work since a time.
func (e *evidence) hasWorked(d *api.Dependency, since time.Time) bool {
	return slices.ContainsFunc(access.ListPods(e.state, d.Namespace, d.Spec.Consumer), func(o object.Object) bool {
		pod, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return false
		}

		wasCounted := !pod.CreationTimestamp.Time.Before(since.Truncate(time.Second))
		return podstate.IsReady(pod) || (pod.Status.Phase == corev1.PodSucceeded && wasCounted)
	})
}

// narrowPorts takes ports such as "8123/TCP". A reference names a number for both protocols.
func narrowPorts(service string, used []string) (references []string, _ error) {
	if len(used) == 0 {
		return nil, errors.New("the ports that it used are unknown")
	}
	if len(used) > maxNamedPorts {
		return nil, fmt.Errorf("it used %d different ports", len(used))
	}

	for _, port := range used {
		number, _, _ := strings.Cut(port, "/")
		references = append(references, service+":"+number)
	}
	return slices.Compact(references), nil
}

// narrowHosts names the hosts that were reached, or else only the ports. counts has the consumer's
// traffic, which nodes forget, and total is the number of connections that they never forget.
func narrowHosts(target *api.ExternalTarget, counts []api.AccessCount, total uint64) ([]string, error) {
	destinations := target.Destinations()
	hosts, ports := map[string][]int{}, []int(nil)
	var withHost, withPort uint64

	for _, c := range counts {
		host, text, _ := strings.Cut(strings.TrimSuffix(c.Target, "/UDP"), ":")
		port, err := strconv.Atoi(text) // fails for "*" and api.OtherHosts
		isHost := slices.Contains(destinations, c.Via)
		if err != nil || c.Connections == 0 || (!isHost && !slices.Contains(destinations, c.Target)) {
			continue
		}

		ports = append(ports, port)
		if isHost {
			hosts[host] = append(hosts[host], port)
			withHost += c.Connections
		} else {
			withPort += c.Connections
		}
	}

	isTruncated := slices.ContainsFunc(counts, func(c api.AccessCount) bool {
		return c.Target == api.OtherHosts && slices.Contains(destinations, c.Via)
	})
	hasAllHosts := len(hosts) > 0 && withHost >= total && !isTruncated
	if hasAllHosts && len(hosts) <= maxNamedHosts {
		var references []string
		for _, host := range slices.Sorted(maps.Keys(hosts)) {
			references = append(references, formatExternal(host, hosts[host], target.Protocol))
		}
		return references, nil
	}

	slices.Sort(ports)
	ports = slices.Compact(ports)
	switch {
	case !hasAllHosts && (withPort == 0 || withPort < total):
		return nil, errors.New("the nodes no longer have the full list of its hosts and ports")
	case len(ports) == len(target.Ports), len(ports) > maxNamedPorts:
		return nil, errors.New("it reached too many hosts to name, and needs its ports")
	}
	return []string{formatExternal(api.AnyPublicHost, ports, target.Protocol)}, nil
}

// formatExternal returns the library's reference, such as "api.example:80,443".
func formatExternal(host string, ports []int, protocol string) string {
	var texts []string
	for _, port := range slices.Sorted(slices.Values(ports)) {
		texts = append(texts, strconv.Itoa(port))
	}

	reference := host + ":" + strings.Join(texts, ",")
	if protocol == "UDP" {
		reference += "/UDP"
	}
	return reference
}

// formatWide returns the reference of a Dependency on any port or any public host, or "" for another.
func formatWide(d *api.Dependency) string {
	switch t := d.Spec.Target; {
	case t.Service != nil && access.WantsAnyPort(t.Service.Ports):
		return t.Service.Name + ":*"
	case t.External != nil && t.External.Host == api.AnyPublicHost:
		return strings.Join(t.External.Destinations(), ",")
	}
	return ""
}
