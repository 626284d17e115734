package guest

import (
	"context"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// Task describes a pod that has the image, variables, volumes and access of a workload, but
// gets none of its traffic.
type Task struct {
	// Name is the name of the Job. It must be unique.
	Name string
	// Workload is a live object that acts for itself, such as a Deployment but not its pod.
	Workload object.Object
	// Container names the one regular container that runs. Init containers and sidecars run too.
	Container string
	// Command replaces the container's command. A node expands $(NAME) in it.
	Command []string
	// MayEnd says that Command can end by itself. The container then has a standard input.
	MayEnd bool
	// Warn reports what the user may not read.
	Warn func(message string)
}

// PrepareTask computes the Job of a task. It only reads the cluster.
func PrepareTask(ctx context.Context, c *client.Client, t Task) (*Guest, error) {
	n, err := readNeighbours(ctx, c, t.Workload.Namespace(), t.Warn)
	if err != nil {
		return nil, err
	}
	template, err := buildTaskTemplate(t, n)
	if err != nil {
		return nil, err
	}

	identity, policies, err := lower.BuildTaskAccess(t.Workload, t.Name, n.generated)
	if err != nil {
		return nil, err
	}
	template.Labels = labels.Merge(template.Labels, identity)

	w := t.Workload
	job, err := buildJob(metav1.ObjectMeta{
		Namespace: w.Namespace(), Name: t.Name,
		Annotations:     map[string]string{api.AnnotationActsFor: w.Kind() + "/" + w.Name()},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: w.APIVersion(), Kind: w.Kind(), Name: w.Name(), UID: types.UID(w.Meta().UID)}},
	}, *template)
	return &Guest{options: Options{Pod: template.Spec}, client: c, job: job, needs: policies, mayEnd: t.MayEnd}, err
}

func buildTaskTemplate(t Task, n neighbours) (*corev1.PodTemplateSpec, error) {
	shared, _ := api.PodTemplate(t.Workload)
	if shared == nil {
		return nil, fmt.Errorf("%s has no pod template", t.Workload.Key())
	}

	template := &corev1.PodTemplateSpec{Spec: *shared.Spec.DeepCopy()}
	template.Annotations = maps.Clone(shared.Annotations)
	maps.DeleteFunc(template.Annotations, func(key, _ string) bool { return isSetByCluster(key) })

	spec := &template.Spec
	spec.Containers = slices.DeleteFunc(spec.Containers, func(c corev1.Container) bool { return c.Name != t.Container })
	if len(spec.Containers) == 0 {
		return nil, fmt.Errorf("%s has no regular container %q", t.Workload.Key(), t.Container)
	}
	replaceProcess(spec, t)

	addFirstClaims(spec, t.Workload)
	placeTask(spec, t.Workload)

	template.Labels = n.selectLabels(t.Workload, shared.Labels)
	return template, n.withholdTraffic(template)
}

// replaceProcess makes the pod run the task's command once, and removes what serves clients.
func replaceProcess(spec *corev1.PodSpec, t Task) {
	spec.RestartPolicy = corev1.RestartPolicyNever
	spec.TerminationGracePeriodSeconds = new(int64(1))
	spec.ActiveDeadlineSeconds = nil
	spec.ReadinessGates = nil
	spec.EphemeralContainers = nil
	spec.Hostname = ""
	spec.Subdomain = ""

	c := &spec.Containers[0]
	c.Command = t.Command
	c.Args = nil
	c.Ports = nil
	c.Lifecycle = nil
	c.StartupProbe = nil
	c.LivenessProbe = nil
	c.ReadinessProbe = nil
	c.Stdin = t.MayEnd
	c.StdinOnce = t.MayEnd
	c.TTY = false

	for i := range spec.InitContainers {
		init := &spec.InitContainers[i]
		init.TerminationMessagePolicy = corev1.TerminationMessageFallbackToLogsOnError
		for j := range init.Ports {
			init.Ports[j].HostPort = 0
		}
	}
}

// addFirstClaims gives the task of a StatefulSet the claims of its first replica.
func addFirstClaims(spec *corev1.PodSpec, workload object.Object) {
	if !api.StatefulSet.Is(workload) {
		return
	}
	set, err := api.Decode[appsv1.StatefulSet](workload)
	if err != nil {
		return // its template was decoded before
	}

	var first int32
	if set.Spec.Ordinals != nil {
		first = set.Spec.Ordinals.Start
	}
	for _, claim := range set.Spec.VolumeClaimTemplates {
		source := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: fmt.Sprintf("%s-%s-%d", claim.Name, set.Name, first)}
		spec.Volumes = slices.DeleteFunc(spec.Volumes, func(v corev1.Volume) bool { return v.Name == claim.Name })
		spec.Volumes = append(spec.Volumes, corev1.Volume{Name: claim.Name, PersistentVolumeClaim: source})
	}
}

// placeTask removes the rules that spread replicas. A task with a claim prefers the node of
// a replica, since most disks attach to only one node.
func placeTask(spec *corev1.PodSpec, workload object.Object) {
	spec.TopologySpreadConstraints = nil
	if spec.Affinity != nil {
		spec.Affinity.PodAntiAffinity = nil
	}

	selector := api.WorkloadSelector(workload)
	hasClaim := slices.ContainsFunc(spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
	if selector == nil || !hasClaim {
		return
	}

	if spec.Affinity == nil {
		spec.Affinity = new(corev1.Affinity)
	}
	if spec.Affinity.PodAffinity == nil {
		spec.Affinity.PodAffinity = new(corev1.PodAffinity)
	}
	preferred := &spec.Affinity.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution
	*preferred = append(*preferred, corev1.WeightedPodAffinityTerm{
		Weight: 100, PodAffinityTerm: corev1.PodAffinityTerm{LabelSelector: selector, TopologyKey: corev1.LabelHostname},
	})
}

// ReadExitCode returns the exit code of a task's command, and false while it runs.
func (g *Guest) ReadExitCode(ctx context.Context, name string) (code int, hasEnded bool, _ error) {
	o, err := g.client.Get(ctx, api.Pod.Key(g.job.Namespace(), name))
	if err != nil {
		return 0, false, err
	}
	pod, err := api.Decode[corev1.Pod](o)
	if err != nil {
		return 0, false, err
	}

	for _, c := range pod.Status.ContainerStatuses {
		end := c.State.Terminated
		if c.Name != g.options.Pod.Containers[0].Name || end == nil {
			continue
		}
		if end.Reason == reasonStartError {
			return 0, true, fmt.Errorf("start the command: %s", end.Message)
		}
		return int(end.ExitCode), true, nil
	}

	if podstate.Ended(pod) {
		return 0, true, fmt.Errorf("pod %s has ended: %s", name, pod.Status.Message)
	}
	return 0, false, nil
}

// reasonStartError is the reason of a container whose process could not be started.
const reasonStartError = "StartError"
