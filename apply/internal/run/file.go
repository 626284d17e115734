package run

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// Nodes refresh a pod's files about once a minute, and at once when its annotations
// change. Writ's agent then confirms that in a condition. A kubelet reports nothing, so
// there the files are read in the container, and the annotation records that it is done.

const (
	reasonLiveConfig = "LiveConfig"
	checkedSuffix    = " checked"
	commandTimeout   = 10 * time.Second
)

// commandClient runs commands in containers. *client.Client implements it.
type commandClient interface {
	ReadOutput(ctx context.Context, namespace, pod, container string, command ...string) ([]byte, error)
}

// deliverStep refreshes the pods that mount a live ConfigMap of the release, and passes
// when they have its files. It also completes what an earlier apply began.
type deliverStep struct {
	*session
	keys    []object.Key
	configs map[string]map[string]*corev1.ConfigMap
	shown   map[object.Key]converge.Status
	pause   time.Duration
}

func (s *deliverStep) advance(ctx context.Context) (_ status, err error) {
	if s.configs == nil {
		s.shown = map[object.Key]converge.Status{}
		if s.configs, err = s.readLiveConfigs(ctx); err != nil {
			return status{}, err
		}
	}

	pending, err := s.refreshPods(ctx, s.configs)
	if err != nil {
		return status{}, cmp.Or(ctx.Err(), err)
	}
	if s.options.NoWait {
		return passed, nil
	}

	s.reportDelivery(s.shown, pending)
	if len(pending) == 0 {
		return passed, nil
	}
	s.pause = growPause(s.pause)
	return waitFor(s.pause, pending...), nil
}

// readLiveConfigs returns the release's live ConfigMaps by namespace and name.
func (r *deliverStep) readLiveConfigs(ctx context.Context) (map[string]map[string]*corev1.ConfigMap, error) {
	configs := map[string]map[string]*corev1.ConfigMap{}
	for _, k := range r.keys {
		live, err := r.client.Get(ctx, k)
		if err != nil {
			return nil, err
		}

		if configs[k.Namespace] == nil {
			configs[k.Namespace] = map[string]*corev1.ConfigMap{}
		}
		if configs[k.Namespace][k.Name], err = api.Decode[corev1.ConfigMap](live); err != nil {
			return nil, err
		}
	}
	return configs, nil
}

// reportDelivery reports the ConfigMaps whose status differs from that in shown.
func (r *deliverStep) reportDelivery(shown map[object.Key]converge.Status, pending []Progress) {
	current := map[object.Key]converge.Status{}
	for k := range shown {
		if !slices.ContainsFunc(r.result.Unconfirmed, func(p Progress) bool { return p.Key == k }) {
			current[k] = converge.Status{State: converge.Done, Reason: reasonLiveConfig, Message: "its pods have the new files"}
		}
	}
	for _, p := range pending {
		current[p.Key] = p.Status
	}
	for _, k := range slices.SortedFunc(maps.Keys(current), manifest.CompareKeys) {
		if current[k] != shown[k] {
			shown[k] = current[k]
			r.options.Progress(Progress{Key: k, Status: current[k]})
		}
	}
}

// delivery is one pod that may lack the files of live ConfigMaps.
type delivery struct {
	object object.Object
	pod    *corev1.Pod
	mounts []manifest.ConfigMount
	// version is the api.AnnotationConfigVersion that the pod should have.
	version string
	done    bool
	// unconfirmed is why the files could not be read.
	unconfirmed error
}

// refreshPods advances each delivery once, and returns the ConfigMaps that pods still lack.
func (r *deliverStep) refreshPods(ctx context.Context, configs map[string]map[string]*corev1.ConfigMap) (pending []Progress, err error) {
	var deliveries []*delivery
	for _, namespace := range slices.Sorted(maps.Keys(configs)) {
		list, err := r.client.List(ctx, api.Pod, api.ListOptions{Namespace: namespace})
		if err != nil {
			return nil, fmt.Errorf("live configuration needs to list pods: %w", err)
		}
		for _, o := range list.Items {
			if d := planDelivery(o, configs[namespace]); d != nil {
				deliveries = append(deliveries, d)
			}
		}
	}
	var group errgroup.Group
	group.SetLimit(16)
	for _, d := range deliveries {
		group.Go(func() error { return r.advanceDelivery(ctx, d, configs[d.pod.Namespace]) })
	}
	if err := group.Wait(); err != nil {
		return nil, fmt.Errorf("live configuration needs to annotate pods: %w", err)
	}
	lacking := map[object.Key][]string{}
	for _, d := range deliveries {
		for _, m := range d.mounts {
			k := api.ConfigMap.Key(d.pod.Namespace, m.ConfigMap)
			if d.unconfirmed != nil && !slices.ContainsFunc(r.result.Unconfirmed, func(p Progress) bool { return p.Key == k }) {
				message := fmt.Sprintf("pod %s was told to refresh its files, but they could not be read with cat and ls: %v", d.pod.Name, d.unconfirmed)
				r.result.Unconfirmed = append(r.result.Unconfirmed, Progress{Key: k, Status: converge.Status{State: converge.Moving, Reason: reasonLiveConfig, Message: message}})
			} else if !d.done && !slices.Contains(lacking[k], d.pod.Name) {
				lacking[k] = append(lacking[k], d.pod.Name)
			}
		}
	}
	for _, k := range slices.SortedFunc(maps.Keys(lacking), manifest.CompareKeys) {
		pending = append(pending, Progress{Key: k, Status: converge.Status{State: converge.Moving, Message: "the new files have yet to reach " + display.ListSome(lacking[k])}})
	}
	return pending, nil
}

// planDelivery returns nil if a pod is known to have the files, or needs none.
func planDelivery(o object.Object, configs map[string]*corev1.ConfigMap) *delivery {
	pod, err := api.Decode[corev1.Pod](o)
	if err != nil || pod.DeletionTimestamp != nil || pod.Spec.NodeName == "" || podstate.Ended(pod) {
		return nil
	}
	d := &delivery{object: o, pod: pod}
	sum, predates := sha256.New(), false
	for _, m := range manifest.ListConfigMounts(&pod.Spec) {
		if c := configs[m.ConfigMap]; c != nil && !m.HasSubPath() {
			d.mounts, predates = append(d.mounts, m), predates || mayPredate(pod, c)
			fmt.Fprintf(sum, "%q%q", c.Data, c.BinaryData)
		}
	}
	d.version = fmt.Sprintf("%.8x", sum.Sum(nil))
	annotated := pod.Annotations[api.AnnotationConfigVersion]
	if !predates || annotated == d.version+checkedSuffix || annotated == d.version && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == api.ConditionConfigUpdated && c.Message == d.version
	}) {
		return nil
	}
	return d
}

// mayPredate reports whether a pod may have read an earlier version. Times have whole seconds.
func mayPredate(pod *corev1.Pod, c *corev1.ConfigMap) bool {
	for _, entry := range c.ManagedFields {
		if entry.Time == nil || !pod.CreationTimestamp.After(entry.Time.Time) {
			return true
		}
	}
	return len(c.ManagedFields) == 0
}

func (r *deliverStep) advanceDelivery(ctx context.Context, d *delivery, configs map[string]*corev1.ConfigMap) error {
	if d.pod.Annotations[api.AnnotationConfigVersion] != d.version {
		return r.annotatePod(ctx, d, d.version)
	}
	if r.plan.Target.ServesWritKinds() {
		return nil
	}
	if d.done, d.unconfirmed = r.compareFiles(ctx, d, configs); !d.done || ctx.Err() != nil {
		return nil
	}
	return r.annotatePod(ctx, d, d.version+checkedSuffix)
}

// annotate sets an annotation of a live object.
func (r *session) annotate(ctx context.Context, live object.Object, name, value string) error {
	tree := live.Tree()
	if err := unstructured.SetNestedField(tree, value, "metadata", "annotations", name); err != nil {
		return err
	}

	o, err := object.FromTree(tree)
	if err == nil {
		_, err = r.client.Update(ctx, o)
	}
	return err
}

// isCommandImpossible reports whether running a command again cannot help.
func isCommandImpossible(err error) bool {
	return apierrors.IsForbidden(err) || err != nil && strings.Contains(err.Error(), "executable file not found")
}

func (r *deliverStep) annotatePod(ctx context.Context, d *delivery, version string) error {
	err := r.annotate(ctx, d.object, api.AnnotationConfigVersion, version)
	if request.IsWriteConflict(err) { // the next round reads it again
		d.done = false
		return nil
	}
	return err
}

// compareFiles reads the files in the running containers. If that is impossible, it
// returns true and the reason.
func (r *deliverStep) compareFiles(ctx context.Context, d *delivery, configs map[string]*corev1.ConfigMap) (done bool, _ error) {
	commands, ok := r.client.(commandClient)
	if !ok {
		return true, errors.New("this client cannot run commands")
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	statuses := slices.Concat(d.pod.Status.ContainerStatuses, d.pod.Status.InitContainerStatuses)
	for _, m := range d.mounts {
		if !slices.ContainsFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == m.Container && s.State.Running != nil }) {
			continue // the kubelet refreshes the files before it starts the container
		}

		isCurrent, err := r.compareMount(ctx, commands, d.pod, m, configs[m.ConfigMap])
		if isCommandImpossible(err) {
			return true, err
		} else if err != nil || !isCurrent { // a new file is missing at first
			return false, nil
		}
	}
	return true, nil
}

// compareMount reports whether a mount has the files of a ConfigMap, and none that it has lost.
func (r *deliverStep) compareMount(ctx context.Context, commands commandClient, pod *corev1.Pod, m manifest.ConfigMount, c *corev1.ConfigMap) (bool, error) {
	paths, want := listMountedFiles(m, c)
	if len(paths) > 0 {
		got, err := commands.ReadOutput(ctx, pod.Namespace, pod.Name, m.Container, append([]string{"cat"}, paths...)...)
		if err != nil || !bytes.Equal(got, want) {
			return false, err
		}
	}
	if len(m.Items) > 0 && len(m.Items) == len(paths) {
		return true, nil // it can have no other files
	}

	// Unlike the mount itself, ..data has no mount points of other volumes.
	directory := path.Join("/", m.MountPath)
	listing, err := commands.ReadOutput(ctx, pod.Namespace, pod.Name, m.Container, "ls", "-A", directory+"/..data/")
	isRemoved := func(name string) bool {
		return r.isFileOf(m, c, name) && !slices.Contains(paths, path.Join(directory, name))
	}
	return !slices.ContainsFunc(strings.Fields(string(listing)), isRemoved), err
}

// isFileOf reports whether a file in a mount is known to come from a ConfigMap.
func (r *deliverStep) isFileOf(m manifest.ConfigMount, c *corev1.ConfigMap, name string) bool {
	if len(m.Items) > 0 {
		return slices.ContainsFunc(m.Items, func(item corev1.KeyToPath) bool { return item.Path == name })
	}
	if !m.IsShared {
		return true
	}

	for _, o := range r.plan.Objects {
		if o.Key != api.ConfigMap.Key(c.Namespace, c.Name) || o.Base == nil {
			continue
		}
		if old, err := api.Decode[corev1.ConfigMap](o.Base.Object); err == nil {
			_, isText := old.Data[name]
			return isText || old.BinaryData[name] != nil
		}
	}
	return false
}

// listMountedFiles returns the paths of a ConfigMap's files in a container, and their contents joined.
func listMountedFiles(m manifest.ConfigMount, c *corev1.ConfigMap) (paths []string, contents []byte) {
	items := m.Items
	if len(items) == 0 {
		for _, key := range slices.Concat(slices.Sorted(maps.Keys(c.Data)), slices.Sorted(maps.Keys(c.BinaryData))) {
			items = append(items, corev1.KeyToPath{Key: key, Path: key})
		}
	}
	for _, item := range items {
		if text, ok := c.Data[item.Key]; ok || c.BinaryData[item.Key] != nil {
			paths, contents = append(paths, path.Join("/", m.MountPath, item.Path)), slices.Concat(contents, []byte(text), c.BinaryData[item.Key])
		}
	}
	return paths, contents
}
