package check

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
)

// CodeRoom is the code of documents for which a ResourceQuota or LimitRange of the
// same bundle has no room.
const CodeRoom = "Room"

// limitsOthers reports whether a document bounds what others may take.
func limitsOthers(o object.Object) bool {
	return o.Group() == "" && (o.Kind() == api.ResourceQuota.Kind || o.Kind() == api.LimitRange.Kind)
}

// room holds documents to the quotas and limit ranges among them.
func room(documents []checked, pods pods) []Finding {
	r := &keeper{documents: documents, pods: pods, specs: map[object.Key]*corev1.PodSpec{}, ranges: map[string][]*corev1.LimitRange{}}
	var quotas []*corev1.ResourceQuota
	for _, d := range documents {
		if !d.good || !limitsOthers(d.object) {
			continue
		}
		if q, err := api.Decode[corev1.ResourceQuota](d.object); err == nil && d.object.Kind() == api.ResourceQuota.Kind {
			quotas = append(quotas, q)
		} else if l, err := api.Decode[corev1.LimitRange](d.object); err == nil {
			r.ranges[l.Namespace] = append(r.ranges[l.Namespace], l)
		}
	}
	if len(quotas)+len(r.ranges) == 0 {
		return nil
	}
	for _, d := range documents {
		r.limit(d)
	}
	for _, q := range quotas {
		r.charge(q)
	}
	return r.found
}

// keeper knows the pods of the documents as they will be.
type keeper struct {
	documents []checked
	pods      pods
	specs     map[object.Key]*corev1.PodSpec
	ranges    map[string][]*corev1.LimitRange
	found     []Finding
}

// say reports a document, or the template at path. What a workload asks for is
// refused only when its pods are made: so that is a warning.
func (r *keeper) say(d checked, path string, err error) {
	severity := Error
	if path != "" {
		severity = Warning
	}
	r.found = append(r.found, finding(severity, d.object.Key(), d.origin, api.Problem{Code: CodeRoom, Path: path, Message: err.Error()}))
}

// limit gives a document's pods what LimitRanges have for them, and holds them to
// the ranges.
func (r *keeper) limit(d checked) {
	k := d.object.Key()
	p, ok := r.pods.byKey[k]
	if !ok || !d.good {
		return
	}
	spec := p.spec.DeepCopy()
	quota.Complete(spec, r.ranges[k.Namespace])
	if err := quota.Limited(spec, r.ranges[k.Namespace]); err != nil {
		r.say(d, p.path, err)
	}
	r.specs[k] = spec
}

// charge charges one quota with the documents in their order.
func (r *keeper) charge(q *corev1.ResourceQuota) {
	account := quota.Open(q, nil)
	for _, d := range r.documents {
		key := d.object.Key()
		if key.Namespace != q.Namespace {
			continue
		}
		if k, ok := served(d.object); ok && k.GVK() != api.Pod.GVK() {
			if err := account.Charge(nil, quota.Take(q, k, d.object)); err != nil {
				r.say(d, "", err)
			}
		}
		if spec := r.specs[key]; spec != nil {
			if err := account.Charge(nil, quota.TakePods(q, spec, quota.CountPods(d.object))); err != nil {
				r.say(d, r.pods.byKey[key].path, err)
			}
		}
	}
}
