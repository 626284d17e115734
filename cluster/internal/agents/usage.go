package agents

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metricsv1beta1 "k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	// askedAtOnce bounds the nodes that one question goes to at the same time,
	// usageTime how long it waits for one of them, and maxReport its answer.
	askedAtOnce = 32
	usageTime   = 5 * time.Second
	maxReport   = 16 << 20
)

// Nodes returns what the selected nodes use. Nodes that do not answer are left
// out, unless none does.
func (a *Agents) Nodes(ctx context.Context, o api.ListOptions) ([]metricsv1beta1.NodeMetrics, error) {
	list, err := a.cluster.List(ctx, api.Node, o)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, n := range list.Items {
		names = append(names, n.Name())
	}
	reports, err := a.usage(ctx, names)
	if err != nil {
		return nil, err
	}
	out := []metricsv1beta1.NodeMetrics{}
	for i, n := range list.Items {
		if r := reports[i]; r != nil {
			r.Node.ObjectMeta = describe(n, r.Node.Timestamp)
			out = append(out, r.Node)
		}
	}
	return out, nil
}

// Pods returns what the selected pods use, each of their containers by itself.
// Pods of which nothing runs, or whose node does not answer, are left out,
// unless no node answers.
func (a *Agents) Pods(ctx context.Context, o api.ListOptions) ([]metricsv1beta1.PodMetrics, error) {
	list, err := a.cluster.List(ctx, api.Pod, o)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, item := range list.Items {
		p, err := api.Decode[corev1.Pod](item)
		if err != nil {
			return nil, apierrors.NewInternalError(err)
		}
		if p.Spec.NodeName != "" && p.Status.Phase == corev1.PodRunning {
			names = append(names, p.Spec.NodeName)
		}
	}
	slices.Sort(names)
	reports, err := a.usage(ctx, slices.Compact(names))
	if err != nil {
		return nil, err
	}
	used := map[object.Key]metricsv1beta1.PodMetrics{}
	for _, r := range reports {
		if r == nil {
			continue
		}
		for _, p := range r.Pods {
			used[api.Pod.Key(p.Namespace, p.Name)] = p
		}
	}
	out := []metricsv1beta1.PodMetrics{}
	for _, item := range list.Items {
		if p, ok := used[item.Key()]; ok {
			p.ObjectMeta = describe(item, p.Timestamp)
			out = append(out, p)
		}
	}
	return out, nil
}

// describe is the metadata of what o uses: with the labels of o, by which it is
// selected.
func describe(o object.Object, at metav1.Time) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: o.Namespace(), Name: o.Name(), Labels: o.Meta().Labels, CreationTimestamp: at}
}

// usage asks nodes at the same time. The report of one that does not answer is
// nil; when none does, that is the error.
func (a *Agents) usage(ctx context.Context, nodes []string) ([]*api.UsageReport, error) {
	reports, errs := make([]*api.UsageReport, len(nodes)), make([]error, len(nodes))
	var g errgroup.Group
	g.SetLimit(askedAtOnce)
	for i, node := range nodes {
		g.Go(func() error {
			reports[i], errs[i] = a.report(ctx, node)
			return nil
		})
	}
	_ = g.Wait() // errs says what failed
	if len(nodes) > 0 && !slices.Contains(errs, nil) {
		return nil, errors.Join(errs...)
	}
	return reports, nil
}

func (a *Agents) report(ctx context.Context, node string) (*api.UsageReport, error) {
	ctx, cancel := context.WithTimeout(ctx, usageTime)
	defer cancel()
	body, err := a.Get(ctx, node, "/usage", nil)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	r := new(api.UsageReport)
	if err := json.NewDecoder(io.LimitReader(body, maxReport)).Decode(r); err != nil {
		return nil, apierrors.NewServiceUnavailable(fmt.Sprintf("read usage of node %s: %v", node, err))
	}
	return r, nil
}
