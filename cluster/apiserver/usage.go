package apiserver

import (
	"net/http"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	metricsv1beta1 "k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/writ-dev/writ/cluster/object"
)

var metricsVersion = metricsv1beta1.SchemeGroupVersion

// measured is what one node or pod uses.
type measured struct {
	value any
	meta  metav1.ObjectMeta
	usage corev1.ResourceList
	// window is how long was looked at.
	window metav1.Duration
}

// nodeMetrics answers `kubectl top node`: the nodes are asked each time.
func (s *Server) nodeMetrics(w http.ResponseWriter, r *http.Request, c *call) error {
	list, err := s.agents.Nodes(r.Context(), listOptions(c.info))
	if err != nil {
		return err
	}
	all := make([]measured, len(list))
	for i := range list {
		n := &list[i]
		n.TypeMeta = metav1.TypeMeta{APIVersion: metricsVersion.String(), Kind: "NodeMetrics"}
		all[i] = measured{n, n.ObjectMeta, n.Usage, n.Window}
	}
	return s.sendMeasured(w, r, c, "NodeMetricsList", all)
}

// podMetrics answers `kubectl top pod`.
func (s *Server) podMetrics(w http.ResponseWriter, r *http.Request, c *call) error {
	list, err := s.agents.Pods(r.Context(), listOptions(c.info))
	if err != nil {
		return err
	}
	all := make([]measured, len(list))
	for i := range list {
		p := &list[i]
		p.TypeMeta = metav1.TypeMeta{APIVersion: metricsVersion.String(), Kind: "PodMetrics"}
		all[i] = measured{p, p.ObjectMeta, total(p.Containers), p.Window}
	}
	return s.sendMeasured(w, r, c, "PodMetricsList", all)
}

func total(containers []metricsv1beta1.ContainerMetrics) corev1.ResourceList {
	var cpu, memory resource.Quantity
	for _, c := range containers {
		cpu.Add(*c.Usage.Cpu())
		memory.Add(*c.Usage.Memory())
	}
	return corev1.ResourceList{corev1.ResourceCPU: cpu, corev1.ResourceMemory: memory}
}

// sendMeasured answers with the one that was asked for, or with all.
func (s *Server) sendMeasured(w http.ResponseWriter, r *http.Request, c *call, kind string, all []measured) error {
	one := c.info.name != ""
	if one && len(all) == 0 {
		return apierrors.NewNotFound(schema.GroupResource{Group: metricsVersion.Group, Resource: c.info.resource}, c.info.name)
	}
	if negotiate(r).as == "Table" {
		s.sendValue(w, r, http.StatusOK, measuredTable(all))
		return nil
	}
	if one {
		s.sendValue(w, r, http.StatusOK, all[0].value)
		return nil
	}
	items := make([]any, len(all))
	for i := range all {
		items[i] = all[i].value
	}
	s.sendValue(w, r, http.StatusOK, map[string]any{"apiVersion": metricsVersion.String(), "kind": kind, "metadata": map[string]any{}, "items": items})
	return nil
}

func measuredTable(all []measured) *metav1.Table {
	t := newTable([]column{colName, text("CPU"), text("Memory"), text("Window")})
	for _, m := range all {
		cpu := resource.NewMilliQuantity(m.usage.Cpu().MilliValue(), resource.DecimalSI)
		row := metav1.TableRow{Cells: []any{m.meta.Name, cpu.String(), m.usage.Memory().String(), m.window.Duration.String()}}
		if b, err := object.Marshal(metav1.PartialObjectMetadata{APIVersion: "meta.k8s.io/v1", Kind: "PartialObjectMetadata", ObjectMeta: m.meta}); err == nil {
			row.Object = runtime.RawExtension{Raw: b}
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}
