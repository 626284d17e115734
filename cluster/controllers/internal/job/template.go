package job

import (
	"maps"
	"slices"
	"strconv"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	indexVariable = "JOB_COMPLETION_INDEX"
	// maxNamePrefix leaves room for the random suffix of a generated name.
	maxNamePrefix = 58
)

func newPod(o object.Object, job *batchv1.Job, a attempt) *corev1.Pod {
	t := job.Spec.Template.DeepCopy()
	if t.Labels == nil {
		t.Labels = map[string]string{}
	}
	maps.Copy(t.Labels, api.JobLabels(job.Name, string(job.UID)))
	p := &corev1.Pod{
		GenerateName: job.Name + "-", Namespace: job.Namespace, Labels: t.Labels, Annotations: t.Annotations,
		Finalizers:      append(t.Finalizers, finalizer),
		OwnerReferences: []metav1.OwnerReference{controller.ControllerReference(api.Job, o)},
		Spec:            t.Spec,
	}
	if isIndexed(job) {
		assignIndex(p, job, a)
	}
	return p
}

// assignIndex gives a pod its index as annotation, label, name, hostname and variable.
func assignIndex(p *corev1.Pod, job *batchv1.Job, a attempt) {
	const key = batchv1.JobCompletionIndexAnnotation
	index := strconv.Itoa(a.index)
	metav1.SetMetaDataAnnotation(&p.ObjectMeta, key, index)
	p.Labels[key] = index
	p.GenerateName = job.Name[:min(len(job.Name), maxNamePrefix-len(index)-2)] + "-" + index + "-"
	p.Spec.Hostname = job.Name + "-" + index
	if job.Spec.BackoffLimitPerIndex != nil {
		p.Annotations[batchv1.JobIndexFailureCountAnnotation] = strconv.Itoa(a.failures)
		if a.ignored > 0 {
			p.Annotations[batchv1.JobIndexIgnoredFailureCountAnnotation] = strconv.Itoa(a.ignored)
		}
	}
	source := &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.labels['" + key + "']"}}
	for _, containers := range [][]corev1.Container{p.Spec.InitContainers, p.Spec.Containers} {
		for i := range containers {
			if c := &containers[i]; !slices.ContainsFunc(c.Env, func(v corev1.EnvVar) bool { return v.Name == indexVariable }) {
				c.Env = append(c.Env, corev1.EnvVar{Name: indexVariable, ValueFrom: source})
			}
		}
	}
}
