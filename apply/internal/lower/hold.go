package lower

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// A network plugin admits a new pod only once it has learnt the pod's address, and the kubelet
// reports that only after a container has started. A long-running container is restarted in
// its pod, but each attempt of a Job is a new pod. So a Job's pods first run a container that waits.

// holdContainer is the name of that container.
const holdContainer = "writ-await-network"

// nobody is the ID of its user.
const nobody = 65534

// holdScript ends when all addresses have accepted connections for some rounds in a row, since a
// plugin may program its rules in several passes. It gives up in time for a provider that waits for the Job.
const holdScript = `rounds=$1; shift; passed=0; end=$(( $(date +%s) + 20 ))
while [ $passed -lt $rounds ] && [ $(date +%s) -lt $end ]; do
  sleep 0.5; passed=$((passed + 1))
  for address; do nc -w 1 ${address%:*} ${address#*:} -e true || passed=0; done
done`

const (
	// probedRounds is how often in a row each address must accept a connection.
	probedRounds = 2
	// blindRounds is how long a Job waits if it is unknown which of its chart's Services it calls.
	blindRounds = 10
)

// holdJobs makes the pods that run once wait until their declared connections work.
func holdJobs(x *workloadIndex, edges []edge) {
	if x.OmitsHolds {
		return
	}

	addresses := map[object.Key][]string{} // has a key for each consumer of a Service
	for _, e := range edges {
		if e.Service != nil && cloudIdentities[e.Key.Namespace+"/"+e.Key.Name].Ports == nil {
			consumer := access.ConsumerKey(e.Dependency)
			addresses[consumer] = append(addresses[consumer], listProbedAddress(e)...)
		}
	}

	for _, w := range x.list() {
		if probed, isConsumer := addresses[w.key]; isConsumer && w.needsHold() {
			slices.Sort(probed)
			x.addHold(w, slices.Compact(probed))
		}
	}
}

// listProbedAddress returns one TCP address of a Dependency, or none if its consumer may never call it.
func listProbedAddress(e edge) []string {
	i := slices.IndexFunc(e.Ports, func(p corev1.ServicePort) bool { return p.Port != 0 && p.Protocol != corev1.ProtocolUDP })
	if i < 0 || e.Annotations[api.AnnotationImplied] == api.ImpliedByChart {
		return nil
	}
	return []string{fmt.Sprintf("%s.%s.svc:%d", e.Key.Name, e.Key.Namespace, e.Ports[i].Port)}
}

// needsHold reports whether the pods of w run once, are subject to policies, and can run BusyBox.
func (w workload) needsHold() bool {
	if w.isLongRunning() || w.spec.HostNetwork || len(w.spec.Containers) == 0 {
		return false
	}
	if w.spec.OS != nil {
		return w.spec.OS.Name != corev1.Windows
	}
	return w.spec.NodeSelector[corev1.LabelOSStable] != string(corev1.Windows)
}

func (x *workloadIndex) addHold(w workload, addresses []string) {
	rounds := probedRounds
	if len(addresses) == 0 {
		rounds = blindRounds
	}

	// With the resources of another container, it raises no request and meets the same quotas.
	hold := corev1.Container{
		Name: holdContainer, Image: x.Settings.GetProbeImage(), Resources: w.spec.Containers[0].Resources,
		Command: slices.Concat([]string{"sh", "-c", holdScript, holdContainer, strconv.Itoa(rounds)}, addresses),
		SecurityContext: &corev1.SecurityContext{ // what the Pod Security Standard "restricted" admits
			RunAsNonRoot: new(true), AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true),
			Capabilities:   &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
	}
	if !x.Facts.IsOpenShift() { // which chooses the user
		hold.SecurityContext.RunAsUser = new(int64(nobody))
	}

	item, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&hold)
	if err != nil {
		x.reject(w.key, "", "%v", err)
		return
	}

	_, path := api.PodTemplate(x.documents[x.index[w.key]].Object)
	x.edit(w.key, func(tree map[string]any) {
		spec := descend(tree, path+".spec")
		own, _ := spec["initContainers"].([]any)
		spec["initContainers"] = slices.Insert(own, 0, any(item))
	})
}

// Withhold returns a compiled Job or Pod with the labels and the hold of its previous version, because
// a change of either would run it again.
func Withhold(job, previous object.Object) (object.Object, error) {
	_, path := api.PodTemplate(job)
	tree := job.Tree()
	isHold := func(item any) bool { return reference.Node{Value: item}.Text("name") == holdContainer }

	spec := descend(tree, path+".spec")
	own, _ := spec["initContainers"].([]any)
	former, _ := descend(previous.Tree(), path+".spec")["initContainers"].([]any)
	containers := slices.DeleteFunc(slices.Clone(own), isHold)
	if i := slices.IndexFunc(former, isHold); i >= 0 {
		containers = slices.Insert(containers, 0, former[i])
	}
	if spec["initContainers"] = containers; len(containers) == 0 {
		delete(spec, "initContainers")
	}

	wanted, current := keepIdentity(listPodLabels(previous)), keepIdentity(listPodLabels(job))
	if api.Pod.Is(job) || maps.Equal(wanted, current) { // the labels of a Pod can change
		return object.FromTree(tree)
	}

	meta := descend(tree, path+".metadata")
	pods := descend(meta, "labels")
	maps.DeleteFunc(pods, func(name string, _ any) bool { return current.Has(name) })
	for name, value := range wanted {
		pods[name] = value
	}

	if len(pods) == 0 {
		delete(meta, "labels")
	}
	if len(meta) == 0 {
		delete(descend(tree, path), "metadata")
	}
	return object.FromTree(tree)
}
