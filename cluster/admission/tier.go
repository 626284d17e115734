package admission

import (
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ValidateTier returns what Reserved and Warnings report about api.AnnotationTier. It is
// for documents that go to Kubernetes, which does not validate the annotation.
func ValidateTier(o object.Object) (invalid, mistakes []Problem) {
	p, w := &problems{}, &warnings{}
	if t, at := api.PodTemplate(o); t != nil {
		p.validateTier(at, t.Annotations, &t.Spec)
		w.warnMisplacedTier(o, at, t)
	}
	return p.list, w.list
}

// warnMisplacedTier takes an object with its pod template t, which is at a path.
func (w *warnings) warnMisplacedTier(o object.Object, at string, t *corev1.PodTemplateSpec) {
	if _, ok := t.Annotations[api.AnnotationTier]; ok {
		return
	}
	warn := func(path string, labels, annotations map[string]string) {
		for i, m := range []map[string]string{labels, annotations} {
			if _, ok := m[api.AnnotationTier]; ok {
				w.add(CodeIneffectiveAnnotation, api.FieldPath(path+[]string{".metadata.labels", ".metadata.annotations"}[i], api.AnnotationTier), "has no effect here; move it to %s.metadata.annotations", at)
			}
		}
	}
	warn(at, t.Labels, nil)
	if at != "" {
		warn("", o.Meta().Labels, o.Meta().Annotations)
	}
	if api.CronJob.Is(o) {
		if c, err := api.Decode[batchv1.CronJob](o); err == nil {
			warn(".spec.jobTemplate", c.Spec.JobTemplate.Labels, c.Spec.JobTemplate.Annotations)
		}
	}
}
