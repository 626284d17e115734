package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	// nodeTimeout bounds the wait for one node's report.
	nodeTimeout   = 10 * time.Second
	parallelNodes = 32
)

// Usage is the output of writ get usage.
type Usage struct {
	// Since is when the last of the nodes that answered began to count.
	Since time.Time `json:"since,omitzero"`
	// Unanswered has the error of each node without a complete report. The name is "*" if
	// the user may not list nodes.
	Unanswered   map[string]string `json:"unanswered"`
	Dependencies []DependencyUsage `json:"dependencies"`
	Consumers    []ConsumerUsage   `json:"consumers"`
	// Coverage and Notes say what the report rests on. They are set only on Kubernetes,
	// which has no bytes, packets, resources or Consumers.
	Coverage []access.Coverage `json:"coverage,omitempty"`
	Notes    []string          `json:"notes,omitempty"`
}

// DependencyUsage is the traffic of a Dependency, and its share of an instance.
type DependencyUsage struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Chain lists workloads as "namespace/Kind/name", from the originator to the consumer.
	Chain  []string `json:"chain"`
	Target string   `json:"target"`
	// State is "used", "unused", "denied", or "unknown" if a node did not answer.
	State string `json:"state"`
	// Since is Usage.Since, or the Dependency's creation if that is later.
	Since time.Time `json:"since,omitzero"`
	// SharedBy is the number of Dependencies on the provisioned instance.
	SharedBy int `json:"sharedBy,omitempty"`
	api.Traffic
	Resources
	// Ports are the ports that a Dependency on any port of a Service has used, such as "8123/TCP".
	Ports []string `json:"ports,omitempty"`
}

// ConsumerUsage is what an originator uses, directly and through its instances.
type ConsumerUsage struct {
	// Consumer is "namespace/Kind/name".
	Consumer string `json:"consumer"`
	Bytes    uint64 `json:"bytes"`
	Resources
}

// ReadUsage accounts for the Dependencies of a namespace, or of all if it is empty.
func ReadUsage(ctx context.Context, c *client.Client, namespace string) (Usage, error) {
	var objects []object.Object
	for _, k := range slices.Concat([]api.Kind{api.DependencyKind, api.OfferKind, api.PersistentVolumeClaim}, instanceWorkloads) {
		list, err := c.List(ctx, k, api.ListOptions{Namespace: namespace})
		if err != nil {
			return Usage{}, fmt.Errorf("read %s: %w", k.Resource, err)
		}
		objects = append(objects, list.Items...)
	}
	reports, unanswered, err := readReports(ctx, c)
	if apierrors.IsForbidden(err) {
		unanswered = map[string]string{"*": err.Error()}
	} else if err != nil {
		return Usage{}, err
	}
	return buildUsage(access.NewObjects(objects), reports, unanswered), nil
}

// readReports asks all nodes for their counters.
func readReports(ctx context.Context, c *client.Client) (reports []api.AccessReport, unanswered map[string]string, err error) {
	nodes, err := ListNames(ctx, c, api.Node, "")
	if err != nil {
		return nil, nil, err
	}
	unanswered = map[string]string{}
	var mu sync.Mutex
	var group errgroup.Group
	group.SetLimit(parallelNodes)
	for _, node := range nodes {
		group.Go(func() error {
			bounded, cancel := context.WithTimeout(ctx, nodeTimeout)
			defer cancel()
			report, err := c.Access(bounded, node)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				unanswered[node] = err.Error()
			} else {
				reports = append(reports, report)
			}
			return ctx.Err()
		})
	}
	err = group.Wait()
	return reports, unanswered, err
}

func buildUsage(s access.State, reports []api.AccessReport, unanswered map[string]string) Usage {
	u := Usage{Unanswered: unanswered, Dependencies: []DependencyUsage{}, Consumers: []ConsumerUsage{}}
	for _, r := range reports {
		if r.Incomplete != "" {
			u.Unanswered[r.Node] = r.Incomplete
		}
		if r.Since.After(u.Since) {
			u.Since = r.Since
		}
	}
	dependencies := access.ListDependencies(s, "")
	instances, totals := indexInstances(s, dependencies), map[string]ConsumerUsage{}
	for _, d := range dependencies {
		row := u.describeDependency(s, d, reports)
		if i := instances.usedBy[d.UID]; i != nil {
			row.SharedBy = len(i.consumers)
			row.addShare(i.resources, 1/float64(row.SharedBy))
		}
		u.Dependencies = append(u.Dependencies, row)
		for name, share := range instances.findOriginators(d) {
			total := totals[name]
			total.Consumer = name
			total.Bytes += scaleAmount(row.Bytes, share)
			total.addShare(row.Resources, share)
			totals[name] = total
		}
	}
	slices.SortStableFunc(u.Dependencies, func(a, b DependencyUsage) int { return slices.Compare(a.Chain, b.Chain) })
	for _, name := range slices.Sorted(maps.Keys(totals)) {
		u.Consumers = append(u.Consumers, totals[name])
	}
	return u
}

func (u Usage) describeDependency(s access.State, d *api.Dependency, reports []api.AccessReport) DependencyUsage {
	row := DependencyUsage{Namespace: d.Namespace, Name: d.Name, Chain: access.BuildChain(s, d), Target: "class " + d.Spec.Target.Class, Since: u.Since}
	if t := d.TargetService(); t != nil {
		row.Target = cmp.Or(t.Namespace, d.Namespace) + "/" + t.Name
	} else if t := d.Spec.Target.External; t != nil {
		row.Target = strings.Join(t.Destinations(), ",")
	}
	if !u.Since.IsZero() && d.CreationTimestamp.After(u.Since) {
		row.Since = d.CreationTimestamp.Time
	}
	for _, r := range reports {
		row.Traffic = row.Add(r.Dependencies[string(d.UID)])
	}
	if t := d.TargetService(); t != nil && access.WantsAnyPort(t.Ports) {
		row.Ports = listUsedPorts(d, reports)
	}
	switch {
	case d.Status.Phase == access.Denied || d.Status.Phase == access.AwaitingConsent:
		row.State = "denied"
	case !row.LastUsed.IsZero():
		row.State = "used"
	case len(u.Unanswered) > 0 || len(reports) == 0:
		row.State = "unknown"
	default:
		row.State = "unused"
	}
	return row
}

func listUsedPorts(d *api.Dependency, reports []api.AccessReport) (ports []string) {
	for _, r := range reports {
		for account := range r.Dependencies {
			if port, isOwn := strings.CutPrefix(account, string(d.UID)+":"); isOwn {
				ports = append(ports, port)
			}
		}
	}

	slices.Sort(ports)
	return slices.Compact(ports)
}
