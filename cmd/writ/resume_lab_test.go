package main

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/gittest"
)

type resumeOptions struct{ target, kubeconfig, driver, namespace, sources string }

// resumeLab is a namespace with version 1 of testdata/resume, and the sources of version 2.
// The control plane and the client are real. A proxy between them kills the client, and
// the lab stands in for the nodes.
type resumeLab struct {
	resumeOptions
	t      *testing.T
	client api.Client
	repo   *gittest.Repository
	// dir has the sources, and proxied is the proxy's kubeconfig.
	dir, proxied string

	mu                sync.Mutex // guards all below, and serializes the client's writes
	writes, lastWrite int
	kill              context.CancelFunc
	broken            string
	passed            map[string]int
}

func newResumeLab(t *testing.T, o resumeOptions) *resumeLab {
	l := &resumeLab{resumeOptions: o, t: t, repo: gittest.New(t, "app"), dir: t.TempDir(), passed: map[string]int{}}
	cluster, err := kube.Connect(o.kubeconfig, "")
	l.must(err)
	l.client = cluster
	if o.target == "writ" {
		l.client = cluster.Client
	}

	l.create(`{apiVersion: v1, kind: Namespace, metadata: {name: $NS}}`)
	l.create(`{apiVersion: v1, kind: ServiceAccount, metadata: {name: deployer, namespace: $NS}}`)
	l.create(`{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: deployer, namespace: $NS},
		roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}, subjects: [{kind: ServiceAccount, name: deployer, namespace: $NS}]}`)
	if o.driver == "sync" {
		l.create(`{apiVersion: writ.dev/v1alpha1, kind: Source, metadata: {name: app, namespace: $NS}, spec: {serviceAccountName: deployer, repo: "` + l.repo.URL() + `"}}`)
	}
	l.proxied = interceptWrites(t, o.kubeconfig, l.forwardWrite)
	l.startNodes()

	l.writeVersion("1")
	l.must(l.deploy(0))
	l.writeVersion("2")
	return l
}

func (l *resumeLab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *resumeLab) create(text string) {
	_, err := l.client.Create(l.t.Context(), parseYAML(l.t, strings.NewReplacer("$NS", l.namespace, "\t", " ").Replace(text)))
	l.must(err)
}

func (l *resumeLab) writeVersion(version string) {
	template, err := os.ReadFile(filepath.Join("testdata/resume", l.sources))
	l.must(err)
	text := strings.ReplaceAll(string(template), "$V", version)
	if version == "1" {
		text, _, _ = strings.Cut(text, "---\nkind: Job")
		text, _, _ = strings.Cut(text, "# Version 2 adds:")
	}

	files := map[string]string{"writ.yaml": "name: app\nnamespace: " + l.namespace + "\n", "app.yaml": text}
	if strings.Contains(text, "kind: Dependency") {
		files["writ.yaml"] += "kubernetes: {dependencies: enforce}\n"
	}
	l.repo.Commit(files)
	for name, content := range files {
		l.must(os.WriteFile(filepath.Join(l.dir, name), []byte(content), 0o600))
	}
}

// deploy runs the lab's driver. See run.
func (l *resumeLab) deploy(lastWrite int) error {
	if l.driver == "sync" {
		return l.run(lastWrite, "sync", "run", "app", "--timeout", "1m")
	}
	return l.run(lastWrite, "apply", l.dir, "--yes", "--timeout", "1m")
}

// run runs a command, and kills it before it sees the response to write number lastWrite.
func (l *resumeLab) run(lastWrite int, args ...string) error {
	ctx, kill := context.WithCancel(l.t.Context())
	defer kill()
	l.mu.Lock()
	l.writes = 0
	l.lastWrite = lastWrite
	l.kill = kill
	l.mu.Unlock()

	cmd := exec.CommandContext(ctx, filepath.Join(harness.BinDir, "writ"), append(args, "--target", l.target, "-n", l.namespace, "--kubeconfig", l.proxied)...)
	cmd.Env = append(os.Environ(), "WRIT_CACHE="+l.proxied+".cache")
	out, err := cmd.CombinedOutput()
	l.t.Logf("writ %s: %v\n%s", args[0], err, out)

	if ctx.Err() != nil && l.target == "kube" {
		l.expireLock()
	}
	return err
}

// expireLock saves the ten seconds for which a killed apply keeps its release locked.
func (l *resumeLab) expireLock() {
	stored, err := l.client.Get(l.t.Context(), api.ConfigMap.Key(l.namespace, "writ-release-app"))
	if apierrors.IsNotFound(err) { // A rename has not written its record yet.
		return
	}
	l.must(err)
	record, err := api.Decode[corev1.ConfigMap](stored)
	l.must(err)

	record = record.DeepCopy()
	delete(record.Data, "applying")
	stored, err = api.Encode(api.ConfigMap, record)
	l.must(err)
	_, err = l.client.Update(l.t.Context(), stored)
	l.must(err)
}

func (l *resumeLab) forwardWrite(proxy http.Handler, w http.ResponseWriter, r *http.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.writes++
	if l.lastWrite == 0 || l.writes < l.lastWrite {
		proxy.ServeHTTP(w, r)
		return
	}

	if l.writes == l.lastWrite {
		proxy.ServeHTTP(httptest.NewRecorder(), r)
		l.kill()
	}
	<-r.Context().Done()
}

func (l *resumeLab) countWrites() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.writes
}

// startNodes gives each new pod its final status, until the test ends.
func (l *resumeLab) startNodes() {
	scope := api.ListOptions{Namespace: l.namespace}
	list, err := l.client.List(l.t.Context(), api.Pod, scope)
	l.must(err)
	events, err := l.client.Watch(l.t.Context(), api.Pod, list.Revision, scope)
	l.must(err)

	var nodes sync.WaitGroup
	l.t.Cleanup(nodes.Wait)
	nodes.Go(func() {
		for e := range events {
			if e.Type == api.Added || e.Type == api.Modified {
				l.runPod(e.Object)
			}
		}
	})
}

func (l *resumeLab) runPod(o object.Object) {
	pod, err := api.Decode[corev1.Pod](o)
	if err != nil || pod.Status.Phase != corev1.PodPending {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()

	pod = pod.DeepCopy()
	image := pod.Spec.Containers[0].Image
	isJob := pod.Spec.RestartPolicy == corev1.RestartPolicyNever
	pod.Status.Phase = corev1.PodRunning
	switch {
	case isJob && image == l.broken:
		pod.Status.Phase = corev1.PodFailed
	case isJob:
		pod.Status.Phase = corev1.PodSucceeded
	case image == l.broken:
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "main", Image: image, RestartCount: 1}}
	default:
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()})
	}

	// After a conflict, the next event tries again.
	if o, err = api.Encode(api.Pod, pod); err == nil {
		_, err = l.client.UpdateStatus(l.t.Context(), o)
	}
	if err == nil && image != l.broken {
		l.passed[image]++
	}
}

func (l *resumeLab) breakImage(image string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.broken = image
}

func (l *resumeLab) countPassed(image string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.passed[image]
}

func (l *resumeLab) list(kind api.Kind) []object.Object {
	list, err := l.client.List(l.t.Context(), kind, api.ListOptions{Namespace: l.namespace})
	l.must(err)
	return list.Items
}

func (l *resumeLab) deleteJob(name string) {
	l.must(l.client.Delete(l.t.Context(), api.Job.Key(l.namespace, name), ""))
}

// awaitNoJobs waits for the TTL controller.
func (l *resumeLab) awaitNoJobs() {
	l.t.Helper()
	l.awaitNone(api.Job, func(object.Object) bool { return true })
}

func (l *resumeLab) awaitNone(kind api.Kind, matches func(object.Object) bool) {
	l.t.Helper()
	deadline := time.Now().Add(20 * time.Second)
	for objects := l.list(kind); slices.ContainsFunc(objects, matches); objects = l.list(kind) {
		if time.Now().After(deadline) {
			l.t.Fatalf("%s is left over", objects[slices.IndexFunc(objects, matches)].Key())
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// resumeState is a namespace without its times and identities.
type resumeState struct {
	Objects    map[string]string
	Inventory  []string
	Revision   int64
	Unfinished string
}

func (l *resumeLab) readState() resumeState {
	release, err := api.Decode[api.Release](l.list(api.ReleaseKind)[0])
	l.must(err)
	spec := release.Spec
	s := resumeState{
		Objects:    map[string]string{},
		Revision:   spec.Revision,
		Unfinished: fmt.Sprint(spec.PendingHooks, spec.Canary, spec.Journal, release.Annotations[api.AnnotationIncomplete]),
	}

	for _, o := range append(l.list(api.ConfigMap), l.list(api.Deployment)...) {
		if strings.HasPrefix(o.Name(), "writ-") || strings.HasPrefix(o.Name(), "kube-") {
			continue
		}
		name := o.Kind() + "/" + o.Name()
		s.Objects[name] = fmt.Sprint(o.Meta().Labels, slices.Sorted(maps.Keys(o.Meta().Annotations)), o.Tree()["spec"], o.Tree()["data"])
		if slices.ContainsFunc(spec.Inventory, func(i api.InventoryItem) bool { return i.UID == o.Meta().UID }) {
			s.Inventory = append(s.Inventory, name)
		}
	}
	return s
}
