package systemtest

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	leaseInterval = 10 * time.Second
	reportPause   = 100 * time.Millisecond
	leaseSeconds  = 40
)

// simulation says how much of an agent's work simulated nodes do.
type simulation int

const (
	// renewLeases renews each node's Lease.
	renewLeases simulation = iota
	// runPods also watches the node's pods, reports them ready and confirms deletions.
	runPods
	// applyGrants also watches the node's Grants, and reports them as applied at once.
	applyGrants
)

func (c *scaleCluster) addNodes(n int, level simulation) {
	var nodes []object.Object
	for i := range n {
		nodes = append(nodes, mustParse(c.b, fmt.Sprintf(`{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n%d"},
			"status": {"capacity": {"cpu": "32", "memory": "256Gi", "pods": "110"}, "conditions": [{"type": "Ready", "status": "True"}]}}`, i)))
	}
	c.check(c.createAll(nodes))
	c.nodes += n
	var wg sync.WaitGroup
	c.b.Cleanup(wg.Wait)
	ctx := c.b.Context()
	run := func(loop func() error) {
		wg.Go(func() {
			if err := loop(); ctx.Err() == nil {
				c.b.Error(err)
			}
		})
	}
	for i, node := range nodes {
		changed := make(chan uint64, 1)
		run(func() error {
			return renewLease(ctx, c.client, node.Name(), leaseInterval*time.Duration(i)/time.Duration(n), changed)
		})
		if level >= runPods {
			run(func() error {
				return followNode(ctx, c.client, api.Pod, "spec.nodeName="+node.Name(), func(e api.Event) error {
					return advancePod(ctx, c.client, e)
				})
			})
		}
		if level >= applyGrants {
			run(func() error {
				return followNode(ctx, c.client, api.GrantKind, "spec.nodes="+node.Name(), func(e api.Event) error {
					select {
					case <-changed:
					default:
					}
					changed <- e.Revision
					return nil
				})
			})
		}
	}
}

// renewLease reports as applied the revision of its previous renewal, or that of a change.
func renewLease(ctx context.Context, c *client.Client, node string, delay time.Duration, changed <-chan uint64) error {
	lease := &coordinationv1.Lease{Namespace: corev1.NamespaceNodeLease, Name: node}
	lease.Spec.LeaseDurationSeconds = new(int32(leaseSeconds))
	var applied uint64
	for write := c.Create; ; write, delay = c.Update, leaseInterval {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case revision := <-changed:
			applied = max(applied, revision)
		case <-time.After(delay):
			applied, _ = strconv.ParseUint(lease.ResourceVersion, 10, 64)
		}
		lease.Annotations = map[string]string{api.AnnotationApplied: strconv.FormatUint(applied, 10)}
		lease.Spec.RenewTime = new(metav1.NowMicro())
		o, err := api.Encode(api.Lease, lease)
		if err == nil {
			o, err = write(ctx, o)
		}
		if err != nil {
			return fmt.Errorf("renew the lease of %s: %w", node, err)
		}
		lease.ResourceVersion = o.Meta().ResourceVersion
		time.Sleep(reportPause)
	}
}

func followNode(ctx context.Context, c *client.Client, kind api.Kind, fields string, handle func(api.Event) error) error {
	for {
		events, err := c.Watch(ctx, kind, 0, api.ListOptions{FieldSelector: fields, FewBookmarks: true})
		if err != nil {
			return fmt.Errorf("watch %s with %s: %w", kind.Resource, fields, err)
		}
		for e := range events {
			if e.Type == api.Bookmark {
				continue
			}
			// After a conflict, the watch delivers the newer state.
			if err := handle(e); err != nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
				return err
			}
		}
	}
}

func advancePod(ctx context.Context, c *client.Client, e api.Event) error {
	o := e.Object
	pod, err := api.Decode[corev1.Pod](o)
	switch {
	case err != nil || e.Type == api.Deleted:
		return err
	case pod.DeletionTimestamp != nil:
		return c.DeleteWith(ctx, o.Key(), client.DeleteOptions{UID: string(pod.UID), GracePeriodSeconds: new(int64(0))})
	case pod.Status.Phase == corev1.PodPending && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == api.ConditionGranted && c.Status == corev1.ConditionTrue
	}):
		return reportReady(ctx, c, o, corev1.ConditionTrue)
	}
	return nil
}

func reportReady(ctx context.Context, c *client.Client, o object.Object, ready corev1.ConditionStatus) error {
	pod, err := api.Decode[corev1.Pod](o)
	if err != nil {
		return err
	}
	pod = pod.DeepCopy()
	pod.Status.Phase = corev1.PodRunning
	pod.Status.Conditions = append(slices.DeleteFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady }),
		corev1.PodCondition{Type: corev1.PodReady, Status: ready, LastTransitionTime: metav1.Now()})
	if o, err = api.Encode(api.Pod, pod); err == nil {
		_, err = c.UpdateStatus(ctx, o)
	}
	return err
}
