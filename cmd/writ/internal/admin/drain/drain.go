// Package drain cordons nodes and evicts their pods. It uses only the Eviction
// API, so the server enforces PodDisruptionBudgets. It also retires lost machines.
package drain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/sleep"
)

const pollInterval = 250 * time.Millisecond

// Options are the flags of writ drain. A zero Timeout means none.
type Options struct {
	Force, DeleteEmptyDirData bool
	Timeout                   time.Duration
	// MoveVolumesTo is the node that takes the volumes. LeaveVolumes evicts their pods anyway.
	MoveVolumesTo string
	LeaveVolumes  bool
	LostOptions
}

// Result is the state of a node after a command. Pods are NAMESPACE/NAME.
type Result struct {
	Node          string   `json:"node"`
	Unschedulable bool     `json:"unschedulable"`
	Evicted       []string `json:"evicted,omitempty"`
	Skipped       []string `json:"skipped,omitempty"`
	// Stranded are the evicted pods that can run only on this node, and Moved the
	// PersistentVolumes that have left it.
	Stranded []string `json:"stranded,omitempty"`
	Moved    []string `json:"moved,omitempty"`
	// DowntimeSeconds is, by moved volume, the time from the eviction of its pods to their readiness.
	DowntimeSeconds map[string]float64 `json:"downtimeSeconds,omitempty"`
	// Retired says that a lost machine is out of the cluster. RemovedServers are the addresses
	// of its servers, and Restored the PersistentVolumes that have come from the backup.
	Retired        bool     `json:"retired,omitempty"`
	RemovedServers []string `json:"removedServers,omitempty"`
	Restored       []string `json:"restored,omitempty"`
}

// SetUnschedulable cordons or uncordons a node.
func SetUnschedulable(ctx context.Context, c *client.Client, node string, unschedulable bool) (Result, error) {
	o, err := c.Get(ctx, api.Node.Key("", node))
	if err == nil {
		_, err = c.PatchJSON(ctx, o, fmt.Appendf(nil, `[{"op":"add","path":"/spec/unschedulable","value":%t}]`, unschedulable), false)
	}
	return Result{Node: node, Unschedulable: unschedulable}, err
}

type drainer struct {
	client *client.Client
	ui     *terminal.Printer
	o      Options
	result Result
	// blocked holds the last reported refusal of each pod.
	blocked map[string]string
}

// Run cordons a node, evicts its pods and waits until they are gone. If a pod
// needs an option that is not set, it changes nothing.
func Run(ctx context.Context, ui *terminal.Printer, c *client.Client, node string, o Options) (Result, error) {
	d := &drainer{client: c, ui: ui, o: o, result: Result{Node: node, Unschedulable: true, DowntimeSeconds: map[string]float64{}}, blocked: map[string]string{}}
	if o.MoveVolumesTo != "" && o.LeaveVolumes {
		return Result{}, terminal.UsageError("use either --move-volumes-to or --leave-volumes")
	}
	if err := o.validateLost(); err != nil {
		return Result{}, err
	}
	if err := d.checkTarget(ctx); err != nil {
		return Result{}, err
	}
	if o.Lost {
		return d.retire(ctx)
	}

	if _, err := d.listPods(ctx); err != nil {
		return Result{}, err
	}
	if _, err := SetUnschedulable(ctx, c, node, true); err != nil {
		return Result{}, err
	}
	if err := d.moveVolumes(ctx); err != nil {
		return d.result, err
	}
	for start := time.Now(); ; {
		remaining, err := d.evictPods(ctx)
		if err != nil || len(remaining) == 0 {
			return d.result, err
		}
		if o.Timeout > 0 && time.Since(start) > o.Timeout {
			return d.result, fmt.Errorf("node %s was not drained within %s and stays cordoned:\n  %s", node, o.Timeout, strings.Join(remaining, "\n  "))
		}
		if !sleep.For(ctx, pollInterval) {
			return d.result, ctx.Err()
		}
	}
}

// listPods returns the pods that must leave the node.
func (d *drainer) listPods(ctx context.Context) ([]*corev1.Pod, error) {
	list, err := d.client.List(ctx, api.Pod, api.ListOptions{FieldSelector: "spec.nodeName=" + d.result.Node})
	if err != nil {
		return nil, err
	}
	volumes, err := d.listVolumes(ctx)
	if err != nil && !apierrors.IsForbidden(err) {
		return nil, err
	}
	mayList := err == nil
	var pods []*corev1.Pod
	var problems []string
	for _, o := range list.Items {
		p, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return nil, err
		}
		name, owner := p.Namespace+"/"+p.Name, metav1.GetControllerOf(p)
		switch {
		case staysOnNode(p):
			if !slices.Contains(d.result.Skipped, name) {
				d.result.Skipped = append(d.result.Skipped, name)
				d.ui.Step("skipped", "%s belongs to a %s", name, owner.Kind)
			}
			continue
		case podstate.Ended(p) || p.DeletionTimestamp != nil:
		case owner == nil && !d.o.Force:
			problems = append(problems, name+" has no controller to replace it; pass --force to evict it")
		case !d.o.DeleteEmptyDirData && slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil }):
			problems = append(problems, name+" would lose its emptyDir data; pass --delete-emptydir-data to evict it")
		}
		if problem := d.checkVolumes(p, volumes, mayList); problem != "" {
			problems = append(problems, name+" "+problem)
		}
		pods = append(pods, p)
	}
	if len(problems) > 0 {
		return nil, fmt.Errorf("cannot drain node %s:\n  %s", d.result.Node, strings.Join(problems, "\n  "))
	}
	return pods, nil
}

func staysOnNode(p *corev1.Pod) bool {
	owner := metav1.GetControllerOf(p)
	return owner != nil && (owner.Kind == api.DaemonSet.Kind || owner.Kind == api.Node.Kind)
}

// evictPods tries each pod once, and describes those that are still on the node.
func (d *drainer) evictPods(ctx context.Context) (remaining []string, err error) {
	pods, err := d.listPods(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range pods {
		name := p.Namespace + "/" + p.Name
		why := "still terminating; if the machine is gone for good, add --lost, and if it is only off, taint the Node " + corev1.TaintNodeOutOfService
		if p.DeletionTimestamp == nil {
			switch err := d.client.Evict(ctx, p.Namespace, p.Name, string(p.UID)); {
			case err == nil:
				d.result.Evicted = append(d.result.Evicted, name)
				d.ui.Step("evicted", "%s", name)
			case apierrors.IsTooManyRequests(err):
				why = err.Error()
				if cause, ok := apierrors.StatusCause(err, policyv1.DisruptionBudgetCause); ok {
					why = cause.Message
				}
				if d.blocked[name] != why {
					d.blocked[name] = why
					d.ui.Step("waiting", "%s: %s", name, why)
				}
				why += "; add replicas or nodes, or relax the budget"
			case !apierrors.IsNotFound(err) && !apierrors.IsConflict(err):
				return nil, fmt.Errorf("evict %s: %w", name, err)
			}
		}
		remaining = append(remaining, name+": "+why)
	}
	return remaining, nil
}
