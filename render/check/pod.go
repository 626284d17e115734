package check

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/policy"
)

// podSet is the pods of one document. Path is where its template is; empty for
// a Pod.
type podSet struct {
	key    object.Key
	path   string
	labels map[string]string
	spec   *corev1.PodSpec
}

// pods are the pods of all documents that have any, by document and by label.
type pods struct {
	byKey   map[object.Key]podSet
	byLabel map[podLabel][]podSet
}

type podLabel struct{ namespace, key, value string }

func newPods() pods { return pods{map[object.Key]podSet{}, map[podLabel][]podSet{}} }

// needsPods reports whether a policy, quota or limit range looks at the documents' pods.
func needsPods(documents []render.Document, policies *policy.Set) bool {
	return policies != nil || slices.ContainsFunc(documents, func(d render.Document) bool { return limitsOthers(d.Object) })
}

func podsOf(documents []render.Document) pods {
	all := newPods()
	for _, d := range documents {
		p, _ := podOf(d.Object)
		all.add(p)
	}
	return all
}

// add ignores the zero podSet.
func (all pods) add(p podSet) {
	if p.spec == nil {
		return
	}
	all.byKey[p.key] = p
	for k, v := range p.labels {
		l := podLabel{p.key.Namespace, k, v}
		all.byLabel[l] = append(all.byLabel[l], p)
	}
}

// selected are the pods that a Service selects, in the order of the documents.
func (p pods) selected(namespace string, selector map[string]string) []podSet {
	for k, v := range selector {
		// One label leaves few; the whole selector decides.
		all := labels.SelectorFromSet(selector)
		return slices.DeleteFunc(slices.Clone(p.byLabel[podLabel{namespace, k, v}]), func(s podSet) bool { return !all.Matches(labels.Set(s.labels)) })
	}
	return nil // a Service without a selector selects nothing
}

func podOf(o object.Object) (podSet, bool) {
	t, path := api.PodTemplate(o)
	if t == nil {
		return podSet{}, false
	}
	return podSet{key: o.Key(), path: path, labels: t.Labels, spec: &t.Spec}, true
}
