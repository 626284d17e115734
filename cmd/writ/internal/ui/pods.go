package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/podstate"
)

const maxStatusPods, statusTimeout = 20, 3 * time.Second

// listOwned returns a workload, followed by what it controls directly or not.
func (s *server) listOwned(ctx context.Context, k object.Key) ([]object.Object, error) {
	workload, err := s.Client.Get(ctx, k)
	if err != nil {
		return nil, err
	}
	owned, err := inspect.ListOwned(ctx, s.Client, workload)
	return append([]object.Object{workload}, owned...), err
}

func linkPod(k object.Key, pod string) cell {
	return cell{Text: pod, Link: formatPath(k) + "?pod=" + pod + "#logs"}
}

func (s *server) readPods(ctx context.Context, r request) (view, error) {
	owned, err := s.listOwned(ctx, r.Key)
	if err != nil {
		return view{}, err
	}
	v, known := view{Head: []string{"Pod", "State", "Restarts", "Node", "Created"}}, converge.View{Objects: owned}
	if events, err := s.Client.List(ctx, api.EventKind, api.ListOptions{Namespace: r.Namespace, FieldSelector: "type=Warning"}); err == nil {
		known.Objects = slices.Concat(owned, events.Items) // they add detail; readEvents reports a failure
	}
	v.addNote("%s: %s", r.Kind, converge.Of(owned[0], known).Message)
	if t, _ := api.PodTemplate(owned[0]); t != nil && t.Annotations[api.AnnotationTier] == api.TierBatch {
		v.addNote("Tier: batch. Its pods have the lowest priority and are evicted first.")
	}
	v.Empty = "It has no pods."
	reclaimable := map[string]string{} // by node
	for _, o := range slices.DeleteFunc(slices.Clone(owned), func(o object.Object) bool { return !api.Pod.Is(o) }) {
		p, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return v, err
		}
		status, restarts := converge.Of(o, known), int32(0)
		for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
			restarts += c.RestartCount
		}
		state := cell{Text: status.Reason, Class: chooseTone(status.State)}
		if status.State != converge.Done {
			state.Detail = status.Message
		}
		node := p.Spec.NodeName
		if _, ok := reclaimable[node]; !ok && node != "" && api.IsBatch(p) && !s.Kubernetes {
			reclaimable[node] = s.describeReclaimable(ctx, node)
		}
		v.addRow(linkPod(r.Key, p.Name), state, cell{Text: fmt.Sprint(restarts)}, cell{Text: node, Detail: reclaimable[node], Class: "dim"}, formatAge(p.CreationTimestamp.Time))
	}
	slices.SortStableFunc(v.Rows, func(a, b []cell) int { return rankTone(a[1].Class) - rankTone(b[1].Class) })
	return v.limitRows(maxRows), nil
}

// describeReclaimable is empty if the node does not reclaim, or the user may not read it.
func (s *server) describeReclaimable(ctx context.Context, node string) string {
	o, err := s.Client.Get(ctx, api.Node.Key("", node))
	if err != nil {
		return ""
	}
	n, err := api.Decode[corev1.Node](o)
	if err != nil || !api.CanReclaim(n) {
		return ""
	}
	cpu, memory := n.Status.Allocatable[api.ResourceReclaimableCPU], n.Status.Allocatable[api.ResourceReclaimableMemory]
	return fmt.Sprintf("reclaimable: %s CPU, %s memory", &cpu, &memory)
}

// findStatusEndpoint returns nil if no Monitor declares one.
func (s *server) findStatusEndpoint(ctx context.Context, k object.Key) (*api.MonitorEndpoint, error) {
	monitors, err := listVisible[api.Monitor](ctx, s, api.MonitorKind, k.Namespace)
	if s.Kubernetes && s.LoadProject == nil {
		return nil, errors.New("on Kubernetes only the project has the status endpoint; pass its directory")
	} else if s.Kubernetes {
		b, err := s.getProject(ctx)
		if err != nil {
			return nil, err
		}
		for _, d := range b.Documents {
			if !api.MonitorKind.Is(d.Object) {
				continue
			}
			m, err := api.Decode[api.Monitor](d.Object)
			if err != nil {
				return nil, err
			}
			monitors = append(monitors, m)
		}
	}
	for _, m := range monitors {
		if m.WorkloadKey() == k && m.Spec.Status != nil {
			return m.Spec.Status, nil
		}
	}
	return nil, err
}

func (s *server) readStatus(ctx context.Context, r request) (view, error) {
	endpoint, err := s.findStatusEndpoint(ctx, r.Key)
	if endpoint == nil {
		return view{Empty: "None is declared. Add the field status to the app."}, err
	}
	owned, err := s.listOwned(ctx, r.Key)
	v := view{Empty: "No pod is running."}
	var pods []*corev1.Pod
	for _, o := range owned {
		if !api.Pod.Is(o) {
			continue
		} else if p, err := api.Decode[corev1.Pod](o); err == nil && p.Spec.NodeName != "" && !podstate.Ended(p) {
			pods = append(pods, p)
			v.addRow(cell{Text: p.Name, Class: "dim"}, cell{})
		}
	}
	v = v.limitRows(maxStatusPods)
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var group sync.WaitGroup
	for i, p := range pods[:len(v.Rows)] {
		group.Go(func() {
			line, err := "", fmt.Errorf("the pod has no port %s", endpoint.Port.String())
			if port, ok := access.FindTargetPort(corev1.ServicePort{TargetPort: endpoint.Port}, &p.Spec); ok {
				line, err = s.Direct.ReadStatusLine(ctx, p.Namespace, p.Name, port, cmp.Or(endpoint.Path, "/statusz"))
			}
			if v.Rows[i][1].Text = line; err != nil {
				v.Rows[i][1] = cell{Text: "Failed", Detail: err.Error(), Class: toneWarning}
			}
		})
	}
	group.Wait()
	return v, err
}

func (s *server) readEvents(ctx context.Context, r request) (view, error) {
	owned, err := s.listOwned(ctx, r.Key)
	if err != nil {
		return view{}, err
	}
	subjects := map[string]bool{}
	for _, o := range owned {
		subjects[o.Kind()+"/"+o.Name()] = true
		if !api.Pod.Is(o) && !api.Deployment.Is(o) && !api.CronJob.Is(o) {
			subjects["Pod/"+o.Name()+"-"] = true // the prefix of its pods, which may be gone
		}
	}
	events, err := listVisible[corev1.Event](ctx, s, api.EventKind, r.Namespace)
	findTime := func(e *corev1.Event) time.Time {
		return cmp.Or(e.LastTimestamp.Time, e.EventTime.Time, e.CreationTimestamp.Time)
	}
	slices.SortStableFunc(events, func(a, b *corev1.Event) int { return findTime(b).Compare(findTime(a)) })
	v := view{Head: []string{"Reason", "Message", "Count", "Last"}, Empty: "No recent Events."}
	for _, e := range events {
		if id := e.InvolvedObject.Kind + "/" + e.InvolvedObject.Name; subjects[id] || subjects[id[:strings.LastIndex(id, "-")+1]] {
			reason := cell{Text: e.Reason, Class: "dim"}
			if e.Type == corev1.EventTypeWarning {
				reason.Class = toneWarning
			}
			v.addRow(reason, cell{Text: e.Message, Detail: id}, cell{Text: fmt.Sprint(max(e.Count, 1))}, formatAge(findTime(e)))
		}
	}
	return v.limitRows(maxRows), err
}
